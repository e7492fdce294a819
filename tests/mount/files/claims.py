"""claims.py KIND DIRECTORY-ON-A DIRECTORY-ON-B COUNT - the workers of claims.sh."""
import contextlib
import ctypes
import os
import random
import select
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
from process import Process

KIND, COUNT = sys.argv[1], int(sys.argv[4])
A, B = (f'{host}/{KIND}' for host in sys.argv[2:4])
IN_DELETE_SELF = 0x400


def claim(host, source, target, lag_s):
    """Half of the workers look first, so that the kernel has the name in its cache. EROFS means that nothing was done."""
    if os.getpid() % 2:
        os.path.exists(f'{host}/{source}')
    time.sleep(lag_s)
    while (result := calls.outcome(os.rename, f'{host}/{source}', f'{host}/{target}')) == 'EROFS':
        pass
    return result or 'won'


def poll(path):
    while True:
        with contextlib.suppress(OSError):
            os.stat(path)


def race():
    for job in range(COUNT):
        (os.mkdir if KIND == 'directories' else os.mknod)(f'{A}/queue/{job}')
        if KIND == 'links':
            os.link(f'{A}/queue/{job}', f'{A}/queue/{job}.link')
    calls.catch_up(B)
    if KIND == 'one_name':
        Process().begin(poll, f'{B}/claimed/current')
    workers, dice = [(Process(), host) for host in (A, B, A, B)], random.Random(os.environ['PACT_SEED'])
    for job in range(COUNT):
        target = 'claimed/current' if KIND == 'one_name' else f'claimed/{job}'
        for worker, host in workers:
            worker.begin(claim, host, f'queue/{job}', target, dice.uniform(0, 0.002))
        results = sorted(worker.result() for worker, _ in workers)
        assert results == ['ENOENT'] * 3 + ['won'], (job, results)
    calls.catch_up(A)
    assert not [name for name in os.listdir(f'{A}/queue') if name.isdigit()]


def replace_watched():
    libc = ctypes.CDLL(None)
    events = libc.inotify_init()
    for job in range(COUNT):
        os.mknod(f'{B}/queue/old')
        os.mknod(f'{B}/queue/new')
        assert libc.inotify_add_watch(events, f'{B}/queue/old'.encode(), IN_DELETE_SELF) > 0
        calls.catch_up(A)
        os.rename(f'{A}/queue/old', f'{A}/claimed/{job}')
        os.rename(f'{B}/queue/new', f'{B}/claimed/{job}')
        for event in 'IN_DELETE_SELF', 'IN_IGNORED':
            assert select.select([events], [], [], 60)[0] and os.read(events, 16), (job, event)


for directory in 'queue', 'claimed':
    os.makedirs(f'{A}/{directory}')
calls.catch_up(sys.argv[3])
try:
    replace_watched() if KIND == 'watched' else race()
finally:
    Process.kill_all()
