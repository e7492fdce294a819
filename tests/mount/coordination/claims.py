"""claims.py KIND DIRECTORY-ON-A DIRECTORY-ON-B COUNT - the workers of claims.sh and claims_hidden.sh."""
import contextlib
import ctypes
import mmap
import os
import random
import select
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../files/fsx'))
import calls
from process import Process

KIND, COUNT = sys.argv[1], int(sys.argv[4])
A, B = (f'{host}/{KIND}' for host in sys.argv[2:4])
IN_MOVED_TO, IN_DELETE_SELF = 0x80, 0x400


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
        (os.mkdir if KIND in ('directories', 'in_place') else os.mknod)(f'{A}/queue/{job}')
        if KIND == 'links':
            os.link(f'{A}/queue/{job}', f'{A}/queue/{job}.link')
    calls.catch_up(B)
    if KIND == 'one_name':
        Process().begin(poll, f'{B}/claimed/current')
    workers, dice = [(Process(), host) for host in (A, B, A, B)], random.Random(os.environ['PACT_SEED'])
    for job in range(COUNT):
        target = {'one_name': 'claimed/current', 'in_place': f'queue/{job}.claimed'}.get(KIND, f'claimed/{job}')
        for worker, host in workers:
            worker.begin(claim, host, f'queue/{job}', target, dice.uniform(0, 0.002))
        results = sorted(worker.result() for worker, _ in workers)
        assert results == ['ENOENT'] * 3 + ['won'], (job, results)
    calls.catch_up(A)
    assert not [name for name in os.listdir(f'{A}/queue') if name.isdigit()]


def race_repeated(make, sources, expected):
    """Each host renames its source to the same name. The kernel has cached B's source, so B's call is repeated."""
    workers, dice = (Process(), Process()), random.Random(os.environ['PACT_SEED'])
    for job in range(COUNT):
        os.mkdir(f'{A}/queue/{job}')
        for name in set(sources):
            make(f'{A}/queue/{job}/{name}')
    calls.catch_up(B)
    lag_s = 0
    for job in range(COUNT):
        for name in sources:
            os.stat(f'{B}/queue/{job}/{name}')
        began = time.monotonic()
        workers[0].begin(claim, A, f'queue/{job}/{sources[0]}', f'claimed/{job}', 0)
        workers[1].begin(claim, B, f'queue/{job}/{sources[1]}', f'claimed/{job}', dice.uniform(0, lag_s))
        first, lag_s = workers[0].result(), time.monotonic() - began
        assert (results := sorted((first, workers[1].result()))) == expected, (job, results)


def cross():
    race_repeated(os.mknod, ('a', 'b'), ['won', 'won'])


def claim_cached():
    race_repeated(os.mkdir, ('a', 'a'), ['ENOENT', 'won'])


def await_removal(events, job):
    for event in 'IN_DELETE_SELF', 'IN_IGNORED':
        assert select.select([events], [], [], 60)[0] and os.read(events, 16), (job, event)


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
        await_removal(events, job)


def moves(libc):
    """Begins a move on A after B has used the old name. Yields the job, the new name, and an inotify descriptor that gets the
    event of the move on B."""
    mover, arrivals = Process(), libc.inotify_init()
    for directory in 'queue', 'claimed':
        assert libc.inotify_add_watch(arrivals, f'{B}/{directory}'.encode(), IN_MOVED_TO) > 0
    for job in range(COUNT):
        source, target = f'queue/{job}', f'claimed/{job}' if job % 2 else f'queue/{job}.moved'
        (os.mkdir if KIND == 'moved' and job % 3 == 0 else os.mknod)(f'{A}/{source}')
        calls.catch_up(B)
        os.stat(f'{B}/{source}')
        mover.begin(os.rename, f'{A}/{source}', f'{A}/{target}')
        yield job, target, arrivals
        mover.result()


def watch_moved():
    """The program looks for the new name without a pause, and so finds that name before its event."""
    libc = ctypes.CDLL(None)
    events = libc.inotify_init()
    for job, target, arrivals in moves(libc):
        while not os.path.exists(f'{B}/{target}'):
            pass
        assert select.select([arrivals], [], [], 60)[0] and os.read(arrivals, 4096), job
        assert libc.inotify_add_watch(events, f'{B}/{target}'.encode(), IN_DELETE_SELF) > 0
        (os.unlink if job % 3 else os.rmdir)(f'{A}/{target}')
        await_removal(events, job)


def open_moved():
    """The file is opened before the event of its move. Its size and its pages must follow the writes of both hosts."""
    for job, target, _ in moves(ctypes.CDLL(None)):
        fd = None
        while fd is None:
            with contextlib.suppress(FileNotFoundError):
                fd = os.open(f'{B}/{target}', os.O_RDWR | os.O_SYNC)
        os.chmod(f'{B}/{target}', 0o640)
        os.write(fd, b'old')
        assert os.stat(f'{B}/{target}').st_size == 3, job
        with mmap.mmap(fd, 3, mmap.MAP_PRIVATE, mmap.PROT_READ) as pages:
            assert pages[:] == b'old' and os.fstat(fd).st_size == 3, job
            with open(f'{A}/{target}', 'r+b') as file:
                file.write(b'newer')
            calls.catch_up(B)
            assert (seen := (pages[:], os.fstat(fd).st_size)) == (b'new', 5), (job, seen)
        os.close(fd)


for directory in 'queue', 'claimed':
    os.makedirs(f'{A}/{directory}')
calls.catch_up(sys.argv[3])
try:
    cases = {'crossing': cross, 'cached': claim_cached, 'watched': replace_watched, 'moved': watch_moved, 'opened': open_moved}
    cases.get(KIND, race)()
finally:
    Process.kill_all()
