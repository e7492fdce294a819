#!/bin/bash
# A file from open(O_TMPFILE) has no name while it is written. After linkat(2), others see all of its content at once.
# tests/mount/posix/posix.sh compares the results of calls on such a file with those on tmpfs.
# Label: fast reloading delays
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/a"
start_mount "$WORK/b"
a=$WORK/a b=$WORK/b
mkdir "$a/d"

# try NAME CODE: runs Python code with the helpers below, in the directory d
try() {
    check "$1" python3 -IS -c 'import ctypes, errno, fcntl, mmap, os, select, sys
a, b = sys.argv[1] + "/d", sys.argv[2] + "/d"
def unnamed(text=b"", flags=0, mode=0o640):
    fd = os.open(a, os.O_TMPFILE | os.O_RDWR | flags, mode)
    os.write(fd, text)
    return fd
def name(fd, to):
    # With src_dir_fd, Python calls linkat and follows the link.
    os.link("/proc/self/fd/%d" % fd, a + "/" + to, src_dir_fd=0)
def fails(number, call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        assert error.errno == number, error
        return
    raise AssertionError("it is done")
IN_MODIFY, IN_ATTRIB = 2, 4
def watch(name, mask):
    libc = ctypes.CDLL(None)
    events = libc.inotify_init()
    assert libc.inotify_add_watch(events, (a + "/" + name).encode(), mask) > 0
    return events
def there(to):
    os.system("sync " + b)
    with open(b + "/" + to, "rb") as file:
        return file.read()
'"$2" "$a" "$b"
}
needs tmpfile || skip

echo "# without a name"
versions() { sync "$b" && getfattr --absolute-names -d -m user.pact "$b/d"; }
versions >"$WORK/before"
try "it is seen by nobody, however long it is open" '
fd = unnamed(b"written")
os.fsync(fd)
# This file is committed while it is open, after the earlier writes.
other = os.open(a + "/../named", os.O_CREAT | os.O_WRONLY)
os.write(other, b"x")
while not os.path.exists(b + "/../named"): pass
os.write(fd, b" and more")
assert os.pread(fd, 99, 0) == b"written and more"
assert os.fstat(fd).st_size == 16 and os.fstat(fd).st_nlink == 0
os.system("sync " + b)
assert os.listdir(a) == [] and os.listdir(b) == []'
versions >"$WORK/after"
check "nothing was stored" cmp "$WORK/before" "$WORK/after"

echo "# with one"
try "others see all of it at once" '
fd = unnamed(b"whole")
os.fchmod(fd, 0o604)
os.utime(fd, ns=(1000000001, 2000000002))
os.setxattr(fd, "user.colour", b"red")
name(fd, "whole")
assert there("whole") == b"whole"
one, other = os.fstat(fd), os.stat(b + "/whole")
assert one.st_ino == os.stat(a + "/whole").st_ino == other.st_ino
assert (other.st_mode, other.st_nlink, other.st_mtime_ns) == (0o100604, 1, 2000000002), other
assert os.getxattr(b + "/whole", "user.colour") == b"red"'
try "and what is written to it afterwards" '
fd = unnamed(b"one")
name(fd, "grows")
os.write(fd, b" two")
assert os.fstat(fd).st_size == 7
os.fsync(fd)
assert there("grows") == b"one two"
os.ftruncate(fd, 3)
os.fchmod(fd, 0o600)
name(fd, "again")
os.close(fd)
assert there("again") == b"one"
assert os.stat(b + "/grows").st_mode == 0o100600 and os.stat(b + "/grows").st_nlink == 2'
try "a name that is taken changes nothing" '
fd = unnamed(b"late")
fails(errno.EEXIST, name, fd, "whole")
assert there("whole") == b"whole"
name(fd, "later")
assert there("later") == b"late"'
try "with O_EXCL it never gets one" 'fails(errno.ENOENT, name, unnamed(b"", os.O_EXCL), "never")'
try "a name can be numbered" '
fd = unnamed(b"job")
name(fd, "job-{seq}")
assert there("job-0000000000") == b"job"'
try "what others write to it while it gets a name is in it" '
for i in range(5):
    fd = unnamed(b"")
    child = os.fork()
    if not child:
        for j in range(20):
            os.write(fd, b"x" * 100)
            os.fsync(fd)
        os._exit(0)
    name(fd, "race-%d" % i)
    assert os.waitpid(child, 0)[1] == 0
    os.close(fd)
    assert there("race-%d" % i) == b"x" * 2000, len(there("race-%d" % i))'

echo "# the descriptor and the name lead to one file"
try "a copy through either has the size that the other gave the file" '
def sent(fd):
    sink = os.memfd_create("sink")
    return os.pread(sink, os.sendfile(sink, fd, 0, 99), 0)
fd = unnamed()
name(fd, "copied")
by_name = os.open(a + "/copied", os.O_RDWR)
os.ftruncate(fd, 2)
assert sent(by_name) == bytes(2)
os.pwrite(by_name, b"more", 2)
assert sent(fd) == bytes(2) + b"more"'
if needs shared_mappings; then
    try "mappings through both share their pages" '
fd = unnamed(b"....")
before = mmap.mmap(fd, 4)
before[0:1] = b"1"
name(fd, "mapped")
after = mmap.mmap(os.open(a + "/mapped", os.O_RDWR), 4)
after[1:2] = b"2"
before[2:3] = b"3"
assert before[:] == after[:] == b"123."
before.flush()
os.fsync(fd)
assert there("mapped") == b"123."
other = os.open(b + "/mapped", os.O_WRONLY | os.O_SYNC)
os.pwrite(other, b"4", 3)
os.system("sync " + a)
assert before[:] == b"1234"'
fi
try "the descriptor shows a change of mode by another host" '
fd = unnamed()
name(fd, "changed")
reader = os.open("/proc/self/fd/%d" % fd, os.O_RDONLY)
os.close(fd)
there("changed")
os.fstat(reader)
os.chmod(b + "/changed", 0o600)
os.system("sync " + a)
assert os.fstat(reader).st_mode == 0o100600'

try "a watcher of the file hears of a change of mode and of a new link by another host" '
fd = unnamed()
name(fd, "heard")
os.close(fd)
there("heard")
for change in (lambda path: os.chmod(path, 0o600)), (lambda path: os.link(path, path + "-too")):
    events = watch("heard", IN_ATTRIB)
    change(b + "/heard")
    assert select.select([events], [], [], 30)[0], "no event has come"
    os.close(events)'

echo "# locks"
stop_reloads # A mount refuses a reload while a file without a name is locked.
try "are between those who have it open" '
fd = unnamed(b"0")
def add(times):
    for i in range(times):
        fcntl.lockf(fd, fcntl.LOCK_EX, 1, 0)
        number = int(os.pread(fd, 9, 0))
        os.pwrite(fd, b"%d" % (number + 1), 0)
        fcntl.lockf(fd, fcntl.LOCK_UN, 1, 0)
children = []
for i in range(3):
    children.append(os.fork())
    if not children[-1]:
        add(30)
        os._exit(0)
for child in children:
    assert os.waitpid(child, 0)[1] == 0
assert os.pread(fd, 9, 0) == b"90", os.pread(fd, 9, 0)
again = os.open("/proc/self/fd/%d" % fd, os.O_RDWR)
fcntl.flock(fd, fcntl.LOCK_EX)
fails(errno.EAGAIN, fcntl.flock, again, fcntl.LOCK_SH | fcntl.LOCK_NB)
os.close(fd)
fcntl.flock(again, fcntl.LOCK_SH)'
try "and of all hosts once it has a name" '
fd = unnamed()
fcntl.flock(fd, fcntl.LOCK_EX)
fcntl.lockf(fd, fcntl.LOCK_EX, 10, 5)
waiter = os.fork()
if not waiter:
    fcntl.lockf(fd, fcntl.LOCK_SH, 1, 5)
    os._exit(0)
name(fd, "locked")
there("locked")
other = os.open(b + "/locked", os.O_RDWR)
fails(errno.EAGAIN, fcntl.flock, other, fcntl.LOCK_SH | fcntl.LOCK_NB)
fails(errno.EAGAIN, fcntl.lockf, other, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, 14)
fcntl.lockf(other, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, 15)
fcntl.lockf(fd, fcntl.LOCK_UN)
assert os.waitpid(waiter, 0)[1] == 0
os.close(fd)
fcntl.flock(other, fcntl.LOCK_EX)
fcntl.lockf(other, fcntl.LOCK_EX)'
try "a signal ends a wait" '
fd = unnamed()
fcntl.lockf(fd, fcntl.LOCK_EX)
waiter = os.fork()
if not waiter:
    fcntl.lockf(fd, fcntl.LOCK_EX)
    os._exit(0)
while open("/proc/%d/stat" % waiter).read().rsplit(") ", 1)[1][0] != "S": pass
assert os.waitpid(waiter, os.WNOHANG) == (0, 0)
os.kill(waiter, 9)
os.waitpid(waiter, 0)'

echo "# memory"
try "a process that holds too much without a name gets ENOSPC, and others go on" '
block, held = bytes(8 << 20), []
for i in range(16):
    held.append(unnamed(block))
    if i % 2:
        name(held[-1], "removed")
        os.unlink(a + "/removed")
last = unnamed(b"")
fails(errno.ENOSPC, os.write, last, b"x")
fails(errno.ENOSPC, os.ftruncate, last, 1)
fails(errno.ENOSPC, os.truncate, "/proc/self/fd/%d" % last, 1)
assert os.pwrite(held[0], b"in place", 0) == 8
other = os.fork()
if not other:
    name(unnamed(b"small"), "small")
    os._exit(0)
assert os.waitpid(other, 0)[1] == 0 and there("small") == b"small"
os.ftruncate(held[0], 0)
assert os.write(last, b"x") == 1'

if needs resent_calls; then
    echo "# a worker is killed"
    worker_of "$(mount_pid "$a")" >"$WORK/worker"
    try "what has a name goes on; what has none is lost, and says so" '
named, lost = unnamed(b"text"), unnamed(b"text")
name(named, "kept")
closed = unnamed(b"old")
name(closed, "watched")
os.close(closed)
events = watch("watched", IN_MODIFY)
os.kill(int(open(sys.argv[1] + "/../worker").read()), 9)
os.write(named, b" and more")
os.fsync(named)
assert there("kept") == b"text and more"
assert os.fstat(named).st_ino == os.stat(a + "/kept").st_ino
fails(errno.ESTALE, os.write, lost, b"more")
fails(errno.ESTALE, name, lost, "lost")
assert not os.path.exists(b + "/lost")
name(unnamed(b"new"), "new")
assert there("new") == b"new"
with open(b + "/watched", "w") as file:
    file.write("changed")
assert select.select([events], [], [], 30)[0], "the watch was lost"'
fi

for mnt in "$a" "$b"; do stop_mount "$mnt"; done
stop_pactd
finish
