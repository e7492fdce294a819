"""fence_writers.py CASE MOUNT-A MOUNT-B ARGUMENT... - one case of fence_writers.sh."""
import fcntl
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../files/fsx'))
import calls
from process import Process, comes_true

A, B = sys.argv[2:4]


def committed(name):
    calls.catch_up(B)
    return calls.get(f'{B}/{name}')


def lock(mount):
    fd = os.open(f'{mount}/lock', os.O_RDONLY)
    fcntl.flock(fd, fcntl.LOCK_EX)
    return fd


def orphan(fate):
    calls.put(f'{A}/state', b'old')
    owner = Process()
    owner(os.setsid)
    owner(os.mkdir, f'{A}/{{owner={owner.pid}}}place')
    opener = Process(owner)
    fd = opener(os.open, f'{A}/state', os.O_WRONLY)
    writer = Process(opener)
    writer(os.write, fd, b'new')
    if fate == 'ends':
        writer.exit()
    owner.kill()
    assert comes_true(lambda: not os.path.exists(f'{A}/place'))
    assert calls.outcome(opener, os.fsync, fd) == 'ESTALE' and committed('state') == b'old'


def recovered(worker, *on_host_b):
    for name in 'lock', 'log', 'output':
        calls.put(f'{A}/{name}', b'')
    calls.catch_up(B)
    loop = Process()
    loop(os.setsid)
    fds = [loop(os.open, f'{A}/log', os.O_WRONLY | os.O_APPEND), loop(os.open, f'{A}/output', os.O_WRONLY)]
    first = Process(loop)
    first(lock, A)
    os.kill(int(worker), signal.SIGSTOP)
    try:
        subprocess.run([*on_host_b, 'flock', f'{B}/lock', 'true'], check=True)
    finally:
        os.kill(int(worker), signal.SIGCONT)
    assert comes_true(lambda: calls.outcome(os.mkdir, f'{A}/again') is None)
    first.exit()
    second = Process(loop)
    second(lock, A)
    for fd in fds:
        second.in_child(os.write, fd, b'later')
        assert calls.outcome(loop, os.write, fd, b'fenced') == 'ESTALE'
        loop(os.close, fd)
    second.exit()
    assert committed('log') == committed('output') == b'later'


try:
    globals()[sys.argv[1]](*sys.argv[4:])
finally:
    Process.kill_all()
