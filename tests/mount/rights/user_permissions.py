"""user_permissions.py DIRECTORY - makes calls as an ordinary user, and prints what each one answers.

The directory has what user_permissions.sh has put there as root: `theirs` (0644), `shared` (0666), `setuid` (04666),
`foreign-group` (the user's, of a group that is not) and `others-run` (the user's, 0645)."""
import ctypes
import errno
import os
import shutil
import stat
import subprocess
import sys
from os import O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TMPFILE, O_TRUNC, O_WRONLY

UTIME_NOW, UTIME_OMIT, AT_FDCWD = (1 << 30) - 1, (1 << 30) - 2, -100
OTHER = 4711


def say(what, call, *arguments):
    try:
        result = call(*arguments)
    except OSError as error:
        result = errno.errorcode[error.errno]
    print(what, result)


def opens(path, flags):
    os.close(os.open(path, flags, 0o644))


def mode(path):
    return stat.filemode(os.stat(path).st_mode)


def touch_mtime(path):
    times = (ctypes.c_long * 4)(0, UTIME_OMIT, 0, UTIME_NOW)
    if ctypes.CDLL(None, use_errno=True).utimensat(AT_FDCWD, path.encode(), times, 0):
        raise OSError(ctypes.get_errno(), path)


def through_descriptor(name, fd):
    say(name + ': write', os.write, fd, b'content')
    say(name + ': ftruncate', os.ftruncate, fd, 3)
    say(name + ': fallocate', os.posix_fallocate, fd, 0, 5)
    say(name + ': read', os.pread, fd, 10, 0)
    say(name + ': futimens', os.utime, fd, (1, 1))
    say(name + ': futimens to now', os.utime, fd)
    say(name + ': fsetxattr', os.setxattr, fd, 'user.a', b'b')
    say(name + ': fchown to itself', os.fchown, fd, os.getuid(), os.getgid())
    say(name + ': fsync', os.fsync, fd)
    say(name + ': fchmod', os.fchmod, fd, 0o400)
    say(name + ': close', os.close, fd)


def by_path(name):
    for flags in O_RDONLY, O_WRONLY, O_RDONLY | O_TRUNC, O_RDWR | O_CREAT:
        say('%s: open %#o' % (name, flags), opens, name, flags)
    say(name + ': truncate', os.truncate, name, 1)
    say(name + ': utimes to now', os.utime, name)
    say(name + ': mtime to now', touch_mtime, name)
    say(name + ': utimes', os.utime, name, (1, 1))
    say(name + ': setxattr', os.setxattr, name, 'user.a', b'b')
    say(name + ': chown', os.chown, name, OTHER, -1)
    say(name + ': chgrp', os.chown, name, -1, OTHER)
    say(name + ': chgrp to its own', os.chown, name, -1, os.getgid())
    say(name + ': chmod', os.chmod, name, 0o644)


os.chdir(sys.argv[1])
# The mode of a new file counts before the file's first commit.
for created, bits in (0o600, 0), (0, 0o600):
    new = os.open('fchmod-%o' % bits, O_WRONLY | O_CREAT | O_EXCL, created)
    os.fchmod(new, bits)
    say('open after fchmod to %o' % bits, opens, 'fchmod-%o' % bits, O_RDONLY)
    os.close(new)
for bits in 0o444, 0:
    for flags in O_RDWR | O_CREAT | O_EXCL, O_WRONLY | O_CREAT | O_TRUNC:
        name = 'made-%o-%o' % (bits, flags)
        through_descriptor(name, os.open(name, flags, bits))
        by_path(name)
if sys.argv[2:] == ['tmpfile']:
    through_descriptor('unnamed', os.open('.', O_TMPFILE | O_RDWR, 0o444))
for name in 'theirs', 'shared':
    by_path(name)
through_descriptor('shared', os.open('shared', O_RDWR))

say('setuid: chmod', os.chmod, 'setuid', 0o666)
say('setuid: write', os.write, os.open('setuid', O_WRONLY | os.O_APPEND), b'x')
say('setuid: mode', mode, 'setuid')
say('foreign-group: chmod', os.chmod, 'foreign-group', 0o2755)
say('foreign-group: mode', mode, 'foreign-group')

shutil.copy('/bin/true', 'run-only')
os.chmod('run-only', 0o111)
for name in 'run-only', 'others-run':
    say(name + ': execve', subprocess.call, './' + name)

os.mkdir('closed', 0o555)
os.mkdir('open')
say('closed: create', opens, 'closed/f', O_WRONLY | O_CREAT)
say('closed: rename beside', os.rename, 'closed', 'shut')
say('closed: rename below', os.rename, 'shut', 'open/shut')
