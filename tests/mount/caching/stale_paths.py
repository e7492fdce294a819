"""stale_paths.py HERE THERE WORKER CASE - calls on the mount HERE, right after the mount THERE has changed their path.

WORKER is the process that serves HERE. It is stopped while THERE makes its change and until the call has begun, so the
kernel follows a name that is out of date.
"""
import contextlib
import ctypes
import errno
import itertools
import os
import select
import signal
import sys
import threading
import time

here, there, worker, case = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
NOBODY = 65534
numbers = itertools.count()


def sync(mount):
    fd = os.open(mount, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def put(path, text, uid=0):
    """Replaces the file by a new one."""
    with open(path + ".new", "w") as file:
        file.write(text)
    os.setxattr(path + ".new", "user.old", b"1")
    os.chown(path + ".new", uid, uid)
    os.rename(path + ".new", path)


def fresh(uid=0):
    """Makes a file in a directory of its own, and returns its two paths. The kernel has the first one cached."""
    name = f"/{case}-{next(numbers)}/file"
    os.mkdir(os.path.dirname(there + name))
    put(there + name, "old", uid)
    sync(here)
    os.stat(here + name)
    return here + name, there + name


def text_of(path):
    with open(path) as file:
        return file.read()


def behind(change, call):
    """Makes the change, and then the call, before HERE has heard of the change."""
    thread, ended = f"/proc/self/task/{threading.get_native_id()}", threading.Event()

    def resume():
        while not ended.wait(0.001) and "fuse" not in text_of(thread + "/stack"):
            pass
        os.kill(worker, signal.SIGCONT)

    os.kill(worker, signal.SIGSTOP)
    while any(" T " not in text_of(f"/proc/{worker}/task/{tid}/stat") for tid in os.listdir(f"/proc/{worker}/task")):
        os.kill(worker, signal.SIGCONT)  # A ghost that waits for the worker's reply cannot stop.
        time.sleep(0.002)
        os.kill(worker, signal.SIGSTOP)
        time.sleep(0.002)
    resumer = threading.Thread(target=resume)
    try:
        change()
        resumer.start()
        call()
    finally:
        ended.set()
        os.kill(worker, signal.SIGCONT)
    resumer.join()
    sync(there)


# Each call, which takes a path or a descriptor, and whether a file shows its effect.
CALLS = {
    "chmod": (lambda f: os.chmod(f, 0o600), lambda f: os.stat(f).st_mode & 0o777 == 0o600),
    "chown": (lambda f: os.chown(f, 7, 7), lambda f: os.stat(f).st_uid == 7),
    "utime": (lambda f: os.utime(f, (5, 5)), lambda f: os.stat(f).st_mtime == 5),
    "truncate": (lambda f: os.truncate(f, 1), lambda f: os.stat(f).st_size == 1),
    "setxattr": (lambda f: os.setxattr(f, "user.new", b"1"), lambda f: "user.new" in os.listxattr(f)),
    "removexattr": (lambda f: os.removexattr(f, "user.old"), lambda f: "user.old" not in os.listxattr(f)),
}


def replace(path):
    put(path, "new")


def exchange(path, other):
    """In one step: a lookup between two renames would find no name, and the mount would never see the call."""
    cwd, flag = -100, 2  # AT_FDCWD, RENAME_EXCHANGE
    assert ctypes.CDLL(None).renameat2(cwd, path.encode(), cwd, other.encode(), flag) == 0


def rotate(path):
    put(path + ".1", "new")
    exchange(path, path + ".1")


def by_path(change, opened):
    for name, (call, shows) in CALLS.items():
        mine, theirs = fresh()
        with open(mine) if opened else contextlib.nullcontext():
            behind(lambda: change(theirs), lambda: call(mine))
        assert shows(theirs), f"{name} has not changed the file that has the name"
        assert not os.path.exists(theirs + ".1") or not shows(theirs + ".1"), f"{name} has changed the old file"


def by_descriptor(change):
    for name, (call, shows) in CALLS.items():
        mine, theirs = fresh()
        fd = os.open(mine, os.O_RDWR)
        behind(lambda: change(theirs), lambda: call(fd))
        assert shows(fd), f"{name} has not changed the open file"
        assert not shows(theirs), f"{name} has changed the file that has the name"
        os.close(fd)


def truncated_while_written():
    """A truncate that the kernel repeats has no effect on staged writes until its path is current."""
    mine, theirs = fresh()
    fd = os.open(mine, os.O_RDWR)
    os.write(fd, b"staged")
    behind(lambda: rotate(theirs), lambda: os.truncate(mine, 1))
    os.close(fd)
    sync(there)
    assert (text_of(theirs), text_of(theirs + ".1")) == ("n", "staged")

    def there_and_back(directory):
        os.rename(directory, directory + ".1")
        os.rename(directory + ".1", directory)
        sync(here)

    mine, theirs = fresh()
    fd = os.open(mine, os.O_RDWR | os.O_TRUNC)
    there_and_back(os.path.dirname(theirs))
    os.truncate(mine, 2)
    sync(there)
    assert text_of(theirs) == "\0\0", "the truncation by O_TRUNC was lost"
    os.close(fd)


def closed_elsewhere():
    """A write to a name that has just got another file raises the close on that file."""
    libc, close_write = ctypes.CDLL(None), 8

    def append(path):
        with open(path, "a") as file:
            file.write("er")

    mine, theirs = fresh()
    put(theirs + ".1", "new")
    sync(here)
    watcher = libc.inotify_init()
    assert libc.inotify_add_watch(watcher, (mine + ".1").encode(), close_write) > 0
    os.stat(mine)
    behind(lambda: os.rename(theirs + ".1", theirs), lambda: append(mine))
    assert text_of(theirs) == "newer"
    assert select.select([watcher], [], [], 30)[0], "no event has come"


def linked():
    for change in replace, rotate:
        mine, theirs = fresh()
        try:
            behind(lambda: change(theirs), lambda: os.link(mine, mine + ".link"))
        except FileNotFoundError:
            # The kernel itself refuses to link a file if it learns during the call that the file has no name left.
            assert change is replace and not os.path.exists(theirs + ".link")
            continue
        assert text_of(theirs + ".link") == "new", f"the old file was linked after {change.__name__}"


def swapped():
    """Another directory takes the place of the file's, by a rename or behind a symlink."""

    def swap(directory, aside):
        os.mkdir(aside)
        put(aside + "/file", "new")
        exchange(directory, aside)

    def repoint(link, directory):
        os.mkdir(directory)
        put(directory + "/file", "new")
        os.symlink(os.path.basename(directory), link + ".new")
        os.rename(link + ".new", link)

    for name, (call, shows) in CALLS.items():
        mine, theirs = fresh()
        directory = os.path.dirname(theirs)
        behind(lambda: swap(directory, directory + ".1"), lambda: call(mine))
        assert shows(theirs) and not shows(directory + ".1/file"), f"{name} has followed the old directory"

        mine, theirs = fresh()
        directory, link = os.path.dirname(theirs), os.path.dirname(mine) + ".link"
        os.symlink(os.path.basename(directory), directory + ".link")
        sync(here)
        os.stat(link + "/file")
        behind(lambda: repoint(directory + ".link", directory + ".2"), lambda: call(link + "/file"))
        assert shows(directory + ".2/file") and not shows(theirs), f"{name} has followed the old symlink"


def other_name():
    mine, theirs = fresh()
    os.link(theirs, theirs + ".1")
    sync(here)
    os.stat(mine)
    behind(lambda: replace(theirs), lambda: os.chmod(mine, 0o600))
    assert CALLS["chmod"][1](theirs) and not CALLS["chmod"][1](theirs + ".1")


def after_refusal():
    """The kernel itself refuses the repetition of the first call. The second call is no repetition."""

    def chmod_as_nobody(path):
        libc = ctypes.CDLL(None)
        libc.setfsuid(NOBODY)
        try:
            os.chmod(path, 0o600)
        finally:
            libc.setfsuid(0)

    for same_name in False, True:
        mine, theirs = fresh(NOBODY)
        second = (mine, theirs) if same_name else fresh()
        with contextlib.suppress(PermissionError):
            behind(lambda: replace(theirs), lambda: chmod_as_nobody(mine))
        behind(lambda: replace(second[1]), lambda: os.chmod(second[0], 0o600))
        assert CALLS["chmod"][1](second[1]), "the second chmod was lost"


def last_state():
    """A removed file has the state that it had last, however many files were looked up since."""
    mine, theirs = fresh()
    held = f"/proc/self/fd/{os.open(mine, os.O_PATH)}"
    with open(theirs, "w") as file:
        file.write("second")
    os.chmod(theirs, 0o640)
    os.setxattr(theirs, "user.old", b"2")
    os.unlink(theirs)
    for i in range(100):
        os.symlink("x", f"{theirs}{i}")
    sync(here)
    for i in range(100):
        os.lstat(f"{mine}{i}")
    stat = os.stat(held)
    assert (text_of(held), stat.st_size, stat.st_mode & 0o777, stat.st_nlink) == ("second", 6, 0o640, 0)
    assert os.getxattr(held, "user.old") == b"2"
    with open(held, "w") as file:
        file.write("third")
    os.chmod(held, 0o600)
    assert (text_of(held), os.stat(held).st_mode & 0o777) == ("third", 0o600)


def bounded():
    """The mount keeps 32 MiB of removed files. The files that went first are refused, and never shown wrong."""
    mine, theirs = fresh()
    held, text = [], "x" * (1 << 20)
    for _ in range(34):
        put(theirs, text)
        sync(here)
        held.append(os.open(mine, os.O_PATH))
        assert text_of(mine) == text
    os.unlink(theirs)
    sync(here)
    assert text_of(f"/proc/self/fd/{held[-1]}") == text
    try:
        text_of(f"/proc/self/fd/{held[0]}")
        assert False, "the content of the first file is still kept"
    except OSError as error:
        assert error.errno == errno.ESTALE


def often_replaced():
    """No call fails on a name that always exists."""
    mine, theirs = fresh()
    writer = os.fork()
    while writer == 0:
        put(theirs, "new")
    try:
        end = time.time() + 1.5
        while time.time() < end:
            for name in "chmod", "utime", "setxattr":
                CALLS[name][0](mine)
            assert text_of(mine) and os.getxattr(mine, "user.old") == b"1"
    finally:
        os.kill(writer, signal.SIGKILL)


{
    "replaced": lambda: by_path(replace, False),
    "replaced-open": lambda: by_path(replace, True),
    "rotated": lambda: by_path(rotate, False),
    "rotated-open": lambda: by_path(rotate, True),
    "descriptor-replaced": lambda: by_descriptor(replace),
    "descriptor-rotated": lambda: by_descriptor(rotate),
    "swapped": swapped,
    "truncated-while-written": truncated_while_written,
    "closed-elsewhere": closed_elsewhere,
    "linked": linked,
    "other-name": other_name,
    "after-refusal": after_refusal,
    "last-state": last_state,
    "bounded": bounded,
    "often-replaced": often_replaced,
}[case]()
