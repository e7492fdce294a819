"""truncations.py CASE HERE THERE RELAY_PID - one case of truncations.sh.

HERE and THERE are two mounts. The relay can keep HERE from hearing of a quota, so that only the replica refuses."""
import concurrent.futures
import ctypes
import errno
import mmap
import os
import signal
import subprocess
import sys
import threading
import time
from os import O_APPEND, O_CREAT, O_RDWR, O_TRUNC, O_WRONLY
from pathlib import Path

CASE, RELAY = sys.argv[1], int(sys.argv[4])
HERE, THERE = (Path(mount, CASE) for mount in sys.argv[2:4])
OLD, LARGE = b'old content', b'x' * 5000


def catch_up():
    subprocess.run(['sync', HERE.parent, THERE.parent], check=True)


def expect(content, name='f'):
    catch_up()
    found = (THERE / name).read_bytes()
    assert found == content, f'{name} has {found[:20]}, {len(found)} bytes'


def set_quota(size=1000):
    (THERE / '.pact/quota').write_text(f'bytes {size}\n')


def rotate():
    """The name never disappears, because a lookup on a mount that lags may fail with ENOENT."""
    (THERE / 'f.1').write_bytes(OLD)
    cwd, exchange = -100, 2  # AT_FDCWD, RENAME_EXCHANGE
    assert ctypes.CDLL(None).renameat2(cwd, bytes(THERE / 'f'), cwd, bytes(THERE / 'f.1'), exchange) == 0


def error_of(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    return None


def behind(change, *calls):
    """Makes the change on THERE, and begins each call before HERE has heard of it. Returns the calls' errors."""
    def attempt(call, threads):
        threads.append(threading.get_native_id())
        return error_of(*call)

    results = []
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        os.kill(RELAY, signal.SIGSTOP)
        try:
            change()
            for call in calls:
                threads = []
                results.append(pool.submit(attempt, call, threads))
                while not results[-1].done() and not is_waiting(threads):
                    time.sleep(0.001)
        finally:
            os.kill(RELAY, signal.SIGCONT)
    return [result.result() for result in results]


def is_waiting(threads):
    """Returns whether the thread stays in the kernel's FUSE code for longer than the mount takes to answer alone.

    No event shows that the mount has queued a call. A wrong answer only loses the overlap, and fails no case."""
    for _ in range(10):
        if not threads or 'fuse' not in Path(f'/proc/{threads[0]}/stack').read_text():
            return False
        time.sleep(0.003)
    return True


def opened(flags, name='f'):
    return os.open(HERE / name, flags, 0o644)


def pause():
    print('paused', flush=True)
    input()


# --- truncate(2) ---

def refused_truncate():
    (THERE / 'd').mkdir()
    (THERE / 'd/.pact/data').write_bytes(OLD)
    set_quota()
    catch_up()
    for name in 'f', 'd/.pact/data':
        fd = opened(O_RDWR | O_TRUNC, name)
        assert error_of(os.truncate, HERE / name, len(LARGE)) == 'EDQUOT'
        os.close(fd)
        expect(b'', name)


def refused_cut():
    fd = opened(O_RDWR)
    os.write(fd, LARGE)
    set_quota(len(LARGE) + 100)
    assert error_of(os.truncate, HERE / 'f', 2 * len(LARGE)) == 'EDQUOT'
    os.close(fd)
    expect(LARGE)


def accepted_cut():
    set_quota()
    for size in 2, 900:
        fd = opened(O_RDWR)
        os.write(fd, b'staged')
        os.truncate(HERE / 'f', size)
        assert os.fstat(fd).st_size == size
        os.close(fd)
        expect(b'staged'[:size].ljust(size, b'\0'))


def mapped_cut():
    fd = opened(O_RDWR)
    os.write(fd, b'staged')
    with mmap.mmap(fd, 0) as mapping:
        assert mapping[:6] == b'staged'
    subprocess.run([sys.executable, '-c', 'import os, sys; os.truncate(sys.argv[1], 2)', HERE / 'f'], check=True)
    os.close(fd)
    expect(b'st')


# --- utimes(2) ---

def mtime_of(name='f'):
    catch_up()
    return (THERE / name).stat().st_mtime


def refused_utimes():
    fd = opened(O_RDWR)
    os.write(fd, b'new')
    os.utime(fd, (5, 5))
    assert behind(rotate, (os.utime, HERE / 'f', (7, 7))) == [None]
    os.close(fd)
    assert (mtime_of('f.1'), mtime_of()) == (5, 7)


def touched():
    fd = opened(O_RDWR)
    os.write(fd, b'new')
    os.utime(fd, (5, 5))
    os.utime(fd)
    os.close(fd)
    assert mtime_of() > 5


# --- a commit that carries a truncation ---

def refused_append():
    appender, truncator = opened(O_WRONLY | O_APPEND), opened(O_WRONLY | O_TRUNC)
    assert behind(set_quota, (os.write, appender, LARGE)) == ['EDQUOT']
    os.close(truncator)
    os.close(appender)
    expect(b'')


def writer_and_truncator():
    """Returns two descriptors of one version: one has written more than the quota will allow, and one has truncated."""
    truncator, writer = opened(O_WRONLY | O_TRUNC), opened(O_WRONLY)
    os.write(writer, LARGE)
    return writer, truncator


def close_waits():
    writer, truncator = writer_and_truncator()
    assert behind(set_quota, (os.close, writer), (os.close, truncator)) == ['EDQUOT', 'EDQUOT']
    expect(OLD)


def third_waits():
    def append():
        third.stdin.close()
        while third.poll() is None and not is_waiting([third.pid]):
            time.sleep(0.001)

    script = 'exec 3>>"$0"; echo opened; read -r; printf new >&3'
    third = subprocess.Popen(['bash', '-c', script, HERE / 'f'], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    third.stdout.readline()
    writer, truncator = writer_and_truncator()
    assert behind(set_quota, (os.close, writer), (append,)) == ['EDQUOT', None]
    assert third.wait() == 0
    assert error_of(os.close, truncator) == 'EDQUOT'
    expect(OLD + b'new')


def truncate_waits():
    writer, truncator = writer_and_truncator()
    assert behind(set_quota, (os.close, writer), (os.truncate, HERE / 'f', 2)) == ['EDQUOT', None]
    assert error_of(os.close, truncator) == 'EDQUOT'
    expect(OLD[:2])


def accepted_commit():
    writer, truncator = writer_and_truncator()
    assert behind(lambda: None, (os.close, writer), (os.close, truncator)) == [None, None]
    expect(LARGE)


def own_truncation():
    fd = opened(O_WRONLY | O_TRUNC | O_APPEND)
    assert behind(set_quota, (os.write, fd, LARGE)) == ['EDQUOT']
    assert error_of(os.close, fd) == 'EDQUOT'
    expect(OLD)


def new_file():
    fd = opened(O_WRONLY | O_CREAT | O_APPEND, 'new')
    assert behind(set_quota, (os.write, fd, LARGE)) == ['EDQUOT']
    heir = subprocess.Popen('cat', stdin=subprocess.PIPE, stdout=fd)
    os.close(fd)
    heir.communicate()
    expect(b'', 'new')


def stale_path():
    with open(HERE / 'f', 'ab') as log:
        os.fsync(log)
        daemon = subprocess.Popen('cat', stdin=subprocess.PIPE, stdout=log)
    fds = []
    assert behind(rotate, (lambda: fds.append(opened(O_WRONLY | O_TRUNC)),)) == [None]
    daemon.communicate(b' and more')
    os.close(fds[0])
    expect(OLD + b' and more', 'f.1')
    expect(b'')


# --- a session that ends, and an outage ---

def lost_session():
    truncator = opened(O_WRONLY | O_TRUNC)
    pause()
    subprocess.run(['bash', '-c', 'printf " and more" >>"$0"', HERE / 'f'], check=True)
    assert error_of(os.close, truncator) == 'ESTALE'
    expect(OLD + b' and more')


def outage():
    (THERE / 'log').write_bytes(OLD)
    catch_up()
    log = opened(O_WRONLY | O_TRUNC | O_APPEND, 'log')
    truncator, writer = opened(O_WRONLY | O_TRUNC), opened(O_WRONLY)
    os.write(writer, b'new')
    os.utime(writer, (5, 5))
    pause()
    assert error_of(os.write, log, b'first') == 'EROFS'
    print('refused', flush=True)
    input()
    os.write(log, b'second')
    for fd in log, writer, truncator:
        os.close(fd)
    expect(b'second', 'log')
    expect(b'new')
    assert mtime_of() == 5


THERE.mkdir()
(THERE / 'f').write_bytes(OLD)
catch_up()
globals()[CASE]()
