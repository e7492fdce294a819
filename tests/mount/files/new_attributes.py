"""new_attributes.py CASE HERE THERE [ARGUMENT] - one case of new_attributes.sh. HERE and THERE are one directory on two
mounts."""
import ctypes
import errno
import fcntl
import os
import signal
import struct
import subprocess
import sys
from os import O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_WRONLY

CASE, HERE, THERE = sys.argv[1:4]
PATH = HERE + '/' + CASE
ATIME, MTIME = 1100000000, 1200000000
SET = (0o640, 1234, 55, ATIME, MTIME)


def expect(got, wanted):
    assert got == wanted, '%r instead of %r' % (got, wanted)


def attributes(file):
    stat = os.stat(file)
    return stat.st_mode & 0o7777, stat.st_uid, stat.st_gid, int(stat.st_atime), int(stat.st_mtime)


def there(name=CASE):
    """Returns the path on the other host, once that host is up to date."""
    subprocess.run(['sync', THERE], check=True)
    return THERE + '/' + name


def create(mode=0o600, path=PATH):
    fd = os.open(path, O_RDWR | O_CREAT | O_EXCL, mode)
    os.write(fd, b'data')
    return fd


def create_and_set():
    fd = create()
    os.utime(fd, (ATIME, MTIME))
    os.fchown(fd, 1234, 55)
    os.fchmod(fd, 0o640)
    return fd


def user_runs(uid, script, path):
    command = ['setpriv', '--reuid', str(uid), '--regid', str(uid), '--clear-groups', 'sh', '-c', script, path]
    return subprocess.run(command, stderr=subprocess.DEVNULL, check=False).returncode == 0


def error_of(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return error.errno
    return 0


def shown_here():
    fd = create_and_set()
    expect(attributes(fd), SET)
    expect(attributes(PATH), SET)
    expect(user_runs(1234, 'cat "$0"', PATH), True)
    expect(user_runs(4321, 'cat "$0"', PATH), False)
    expect(os.path.exists(there()), False)
    os.close(fd)
    expect(attributes(there()), SET)


def takes_access():
    for name, change in ('mode', lambda fd: os.fchmod(fd, 0o660)), ('group', lambda fd: os.fchown(fd, -1, 55)):
        fd = create(0o666 if name == 'mode' else 0o660, PATH + name)
        os.utime(fd, (ATIME, MTIME))
        os.fchmod(fd, 0o776 if name == 'mode' else 0o770)
        change(fd)
        wanted = attributes(fd)
        uid, gid = (4321, 4321) if name == 'mode' else (4321, 0)
        opener = subprocess.run(['sh', '-c', ': >>"$0"', there(CASE + name)], user=uid, group=gid, extra_groups=[],
                                stderr=subprocess.PIPE, check=False)
        assert b'Permission denied' in opener.stderr, opener
        os.close(fd)
        expect(attributes(there(CASE + name)), wanted)


def later_write():
    fd = create_and_set()
    os.write(fd, b'more')
    os.close(fd)
    expect(attributes(there())[:4], SET[:4])
    assert attributes(there())[4] > MTIME


def by_path():
    fd = create_and_set()
    os.chmod(PATH, 0o604)
    os.close(fd)
    expect(attributes(there()), (0o604,) + SET[1:])


def other_descriptor():
    fd = create_and_set()
    os.write(os.open(PATH, O_WRONLY | O_APPEND), b'more')
    expect(attributes(there())[:3], SET[:3])
    os.close(fd)


def locked():
    fd = create_and_set()
    fcntl.flock(fd, fcntl.LOCK_EX)
    expect(attributes(there()), SET)


def linked():
    create_and_set()
    os.link(PATH, PATH + '.link')
    expect(attributes(there(CASE + '.link')), SET)


def removed():
    for finish in os.fsync, lambda fd: os.fchown(fd, 1234, -1):
        fd = create_and_set()
        reader = os.open(PATH, O_RDONLY)
        os.unlink(PATH)
        expect(attributes(fd), SET)
        finish(fd)
        os.close(fd)
        expect(attributes(reader), SET)


def unannounced():
    in_attrib, in_create = 0x4, 0x100
    libc = ctypes.CDLL(None)
    events = libc.inotify_init()
    assert libc.inotify_add_watch(events, there('').encode(), in_attrib | in_create) >= 0
    fd = create()
    os.fchmod(fd, 0o644)
    os.close(fd)
    os.mkdir(PATH + '.end')
    heard = []
    with os.fdopen(events, 'rb') as stream:
        while not heard or heard[-1][1] != CASE + '.end':
            _, mask, _, length = struct.unpack('iIII', stream.read(16))
            heard.append((mask, stream.read(length).rstrip(b'\0').decode()))
    expect([mask for mask, name in heard if name == CASE], [in_create])
    expect(attributes(there())[0], 0o644)


def killed_writer():
    if not os.fork():
        create_and_set()
        os.kill(os.getpid(), signal.SIGKILL)
    os.wait()
    expect(attributes(there()), SET)


def killed_worker():
    fd = os.open(PATH, O_WRONLY | O_CREAT | O_EXCL, 0o600)
    os.fchmod(fd, 0o644)
    os.kill(int(sys.argv[4]), signal.SIGKILL)
    assert error_of(os.close, fd) in (errno.ESTALE, errno.ECONNABORTED)  # Older kernels do not send a call again.


def refused_owner():
    fd = create(path=HERE + '/team/file')
    os.utime(fd, (ATIME, MTIME))
    expect(error_of(os.fchown, fd, 1234, 55), errno.EPERM)
    os.fchmod(fd, 0o644)
    os.close(fd)
    expect(attributes(there('team/file')), (0o644, 1000, 1000, ATIME, MTIME))
    expect(os.path.getsize(there('team/file')), 4)


os.umask(0)
signal.alarm(120)
globals()[CASE]()
