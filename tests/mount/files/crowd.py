"""crowd.py DIRECTORY SEED CALLS - makes random calls on two files that other processes use too.

A call may fail in the ways that the others can cause. Any other error ends the program. An odd seed maps files."""
import errno
import fcntl
import mmap
import os
import random
import sys
from os import O_APPEND, O_CREAT, O_RDWR, O_TRUNC, O_WRONLY

DIRECTORY, SEED, CALLS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
# The kernel reports a page that the quota has refused as EIO, and a store beyond the end of a file as EFAULT.
EXPECTED = {errno.EDQUOT, errno.ENOENT, errno.ESTALE, errno.EAGAIN} | ({errno.EIO, errno.EFAULT} if SEED % 2 else set())
WRITE_ONLY = O_WRONLY | O_TRUNC, O_WRONLY | O_APPEND, O_WRONLY | O_APPEND | O_TRUNC
choice = random.Random(SEED).choice
zeros = os.open('/dev/zero', os.O_RDONLY)
fds, mappings = [], []


def name():
    return DIRECTORY + choice(('/one', '/other'))


def size():
    return choice((0, 0, 100, 9000, 30000))


def opens():
    fds.append(os.open(name(), O_CREAT | choice((O_RDWR, O_RDWR | O_TRUNC) + WRITE_ONLY)))


def closes():
    os.close(fds.pop(choice(range(len(fds)))))


def locks():
    fd = choice(fds)
    fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    fcntl.flock(fd, fcntl.LOCK_UN)


def sets_quota():
    with open(DIRECTORY + '/.pact/quota', 'wb', 0) as quota:
        quota.write(b'bytes %d\n' % choice((0, 0, 5000, 15000)))


def sets_times():
    """The kernel passes no descriptor with this call, so the mount reports lost writes as it does for a path."""
    try:
        os.utime(choice((name(), choice(fds))), choice((None, (5, 5))))
    except OSError as error:
        error.filename = DIRECTORY
        raise


def maps():
    fd = choice(fds)
    if SEED % 2 and fcntl.fcntl(fd, fcntl.F_GETFL) & O_RDWR:
        try:
            mappings[:] = mappings[-1:] + [mmap.mmap(fd, 0)]
        except ValueError:  # The file is empty.
            pass


def stores():
    """The kernel makes the store, so that the end of the file raises no SIGBUS."""
    if mappings:
        os.readv(zeros, [memoryview(choice(mappings))[:1]])


OFTEN = (opens, closes, stores, locks,
         lambda: os.pwrite(choice(fds), b'w' * size(), size()),
         lambda: os.truncate(name(), size()),
         lambda: os.ftruncate(choice(fds), size()),
         sets_times,
         lambda: os.fsync(choice(fds)))
SELDOM = maps, sets_quota, lambda: os.rename(name(), name()), lambda: os.unlink(name())

for _ in range(CALLS):
    try:
        (opens if not fds else closes if len(fds) > 4 else choice(OFTEN * 4 + SELDOM))()
    except OSError as error:
        is_announcement = error.errno == errno.EIO and error.filename  # A call by path reports lost writes so.
        if error.errno not in EXPECTED and not is_announcement:
            raise
