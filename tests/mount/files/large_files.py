"""large_files.py CASE HERE THERE [ARGUMENT...] - one case of large_files.sh. HERE and THERE are one directory on two
mounts."""
import ctypes
import errno
import mmap
import os
import random
import signal
import sqlite3
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from os import O_APPEND, O_CREAT, O_RDWR, O_TMPFILE, O_TRUNC, O_WRONLY

CASE, HERE, THERE = sys.argv[1:4]
PATH = HERE + '/' + CASE
MIB = 1 << 20
chance = random.Random(int(os.environ['PACT_SEED']))


def content(path):
    with open(path, 'rb') as file:
        return file.read()


def put(path, data):
    with open(path, 'wb') as file:
        file.write(data)


def there():
    """Returns the path on the other host, once that host is up to date."""
    subprocess.run(['sync', THERE], check=True)
    return THERE + '/' + CASE


def error_of(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return error.errno
    return 0


def append(path, data):
    fd = os.open(path, O_WRONLY | O_APPEND)
    assert os.write(fd, data) == len(data)
    os.close(fd)


def punch(fd, offset, length):
    keep_size, punch_hole = 1, 2
    assert ctypes.CDLL(None).fallocate64(fd, keep_size | punch_hole, ctypes.c_int64(offset), ctypes.c_int64(length)) == 0


def edits():
    data = chance.randbytes(3 * MIB)
    steps = [
        lambda fd, path: os.pwrite(fd, data, 1),
        lambda fd, path: append(path, data[:MIB + MIB // 2]),
        lambda fd, path: os.pwrite(fd, b'end', 16 * MIB - 3),
        # These are more places than one request has edits.
        lambda fd, path: [os.pwrite(fd, b'%d' % i, i * 7919 % 1500 * 2000) for i in range(1500)],
        lambda fd, path: punch(fd, MIB - 1, 2 * MIB),
        lambda fd, path: (os.ftruncate(fd, 2 * MIB + 1), os.pwrite(fd, data, 4 * MIB)),
        lambda fd, path: os.truncate(path, 5 * MIB - 1),
        lambda fd, path: os.posix_fallocate(fd, 0, 9 * MIB),
    ]
    with tempfile.NamedTemporaryFile(dir='/dev/shm') as twin:
        for number, step in enumerate(steps):
            for path in twin.name, PATH:
                fd = os.open(path, O_RDWR | O_CREAT)
                step(fd, path)
                os.close(fd)
            assert content(there()) == content(twin.name), 'step %d' % number
    os.unlink(PATH)


def mapped():
    fd = os.open(PATH, O_RDWR | O_CREAT)
    os.ftruncate(fd, 16 * MIB)
    os.fsync(fd)
    data = chance.randbytes(2 * MIB)
    with mmap.mmap(fd, 0) as writer, open(there(), 'rb') as file:
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as reader:
            assert reader[-len(data):] == bytes(len(data))
            writer[-len(data):] = data
            writer.flush()
            there()
            assert reader[:] == bytes(14 * MIB) + data
    os.unlink(PATH)


def unnamed():
    data = chance.randbytes(3 * MIB)
    fd = os.open(HERE, O_TMPFILE | O_WRONLY)
    os.write(fd, data)
    os.link(str(fd), PATH, src_dir_fd=os.open('/proc/self/fd', os.O_PATH))
    assert content(there()) == data
    os.unlink(PATH)


def whole():
    def write():
        for version in versions[1:]:
            if in_place:
                put(PATH, version)
            else:
                put(PATH + '.new', version)
                os.rename(PATH + '.new', PATH)

    # A replacement may come between a reader's lookup and the arrival of the content. That takes many tries.
    in_place = sys.argv[4] == 'in_place'
    count = (5 if in_place else 20) * (10 if os.getenv('PACT_SOAK') else 1)
    versions = [bytes([i + 1]) * (MIB + 1 + (i % 2 * 2 * MIB if in_place else i)) for i in range(count)]
    put(PATH, versions[0])
    path, newest = there(), 0
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        while newest < len(versions) - 1:
            seen = content(path)
            assert seen in versions[newest:], 'a torn or an older version of %d bytes' % len(seen)
            newest = versions.index(seen)
            if writer.done():
                writer.result()
    os.unlink(PATH)


def write_ahead_log():
    database = sqlite3.connect(PATH, isolation_level=None)
    # With an exclusive lock SQLite maps no index, which older kernels would refuse.
    database.executescript('pragma locking_mode=exclusive; pragma journal_mode=wal; create table t(v)')
    for _ in range(30):
        database.execute('insert into t values(randomblob(50000))')
    assert os.path.getsize(PATH + '-wal') > MIB
    database.close()
    copy = sqlite3.connect('file:%s?immutable=1' % there(), uri=True)
    assert copy.execute('pragma integrity_check').fetchall() == [('ok',)]
    assert copy.execute('select count(*) from t').fetchall() == [(30,)]


def full_mount():
    """Earlier commits must have given all their room back. The writer empties its files, so that the data is never committed."""
    if not os.fork():
        data = bytes(16 * MIB)
        files = [os.open('%s.%d' % (PATH, i), O_WRONLY | O_CREAT) for i in range(17)]
        assert all(os.write(fd, data) == len(data) for fd in files[1:])
        assert error_of(os.write, files[0], b'x') == errno.ENOSPC
        for fd in files[1:]:
            os.ftruncate(fd, 0)
        os._exit(0)
    assert os.waitstatus_to_exitcode(os.wait()[1]) == 0
    put(PATH, b'room')


def killed_worker():
    """The replica is stopped, so the worker dies when it has sent only the first parts."""
    def interrupt():
        os.kill(worker, signal.SIGKILL)
        os.kill(replica, signal.SIGCONT)

    worker, replica = map(int, sys.argv[4:6])
    old, new = b'o' * 2 * MIB, b'n' * 6 * MIB
    put(PATH, old)
    fd = os.open(PATH, O_WRONLY | O_TRUNC)
    os.write(fd, new)
    os.kill(replica, signal.SIGSTOP)
    threading.Timer(0.5, interrupt).start()
    failed = error_of(os.close, fd)
    subprocess.run(['sync', HERE], check=True)
    assert content(there()) == (old if failed else new)
    put(PATH, old[1:])
    assert content(there()) == old[1:]


def above_limit():
    path = sys.argv[4]
    size = os.path.getsize(path)
    fd = os.open(path, O_RDWR)
    os.pwrite(fd, b'last', size - 4)
    assert error_of(os.pwrite, fd, b'x', size) == errno.EFBIG
    os.close(fd)
    os.truncate(path, size - 1)
    assert content(path)[size - 4:] == b'las'


signal.alarm(300)
globals()[CASE]()
