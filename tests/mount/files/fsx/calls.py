"""Short sequences of system calls that the tests of open files share."""
import errno
import fcntl
import os
import random
import stat

LARGEST_FILE = 16 << 20


def catch_up(*directories):
    """Does what `sync DIR` does."""
    for directory in directories:
        fd = os.open(directory, os.O_RDONLY)
        os.fsync(fd)
        os.close(fd)


def read_rest(fd):
    return b''.join(iter(lambda: os.read(fd, 1 << 20), b''))


def get(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        return read_rest(fd)
    finally:
        os.close(fd)


def put(path, data, flags=os.O_TRUNC):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o644)
    try:
        return os.write(fd, data)
    finally:
        os.close(fd)


def link_descriptor(fd, path):
    """Gives a name to an open file. The directory argument makes Python use linkat(2), which follows the link."""
    os.link(f'/proc/self/fd/{fd}', path, src_dir_fd=fd, follow_symlinks=True)


def read_by_sendfile(fd, length, offset):
    sink = os.memfd_create('sink')
    try:
        done = 0
        while done < length and (more := os.sendfile(sink, fd, offset + done, length - done)):
            done += more
        return os.pread(sink, done, 0)
    finally:
        os.close(sink)


def lock(fd, kind):
    (fcntl.flock if kind == 'flock' else fcntl.lockf)(fd, fcntl.LOCK_EX)


def unlock(fd, kind):
    (fcntl.flock if kind == 'flock' else fcntl.lockf)(fd, fcntl.LOCK_UN)


def pass_lock(path, kind):
    """Returns once the holder has released the lock."""
    fd = os.open(path, os.O_RDWR)
    lock(fd, kind)
    unlock(fd, kind)
    os.close(fd)


def outcome(function, *arguments):
    """Returns the result of the call, or the name of its error."""
    try:
        return function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def pattern(tag, length):
    """Returns bytes that tell one write from another, and from a hole."""
    return random.Random(tag).randbytes(length).replace(b'\0', b'.')


def regular_files(directory):
    """Maps each name to the status and the content of its file."""
    statuses = {name: os.lstat(f'{directory}/{name}') for name in sorted(os.listdir(directory))}
    return {name: (status, get(f'{directory}/{name}')) for name, status in statuses.items() if stat.S_ISREG(status.st_mode)}
