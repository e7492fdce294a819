"""carried.py HERE THERE [CASE-TO-OMIT...]: what programs have open during a reload of the mount HERE.

Each case is a generator with three parts. The first runs before the reload, the second while HERE has no worker, and the
third afterwards. The script prints a line after each part, and reads a line before the next one.
"""
import ctypes
import fcntl
import mmap
import multiprocessing
import os
import pathlib
import struct
import sys
import threading
import time

RDWR_NEW = os.O_RDWR | os.O_CREAT


def sync(directory):
    fd = os.open(directory, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def fresh(path):
    sync(path.parent)
    return path.read_bytes()


def opened(path, content, flags):
    path.write_bytes(content)
    return os.open(path, flags)


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def half_rewrite(here, there):
    fd = opened(here / 'f', b'old', os.O_WRONLY | os.O_TRUNC)
    os.write(fd, b'first ')
    yield
    yield
    assert fresh(there / 'f') == b'old'
    os.write(fd, b'second')
    os.close(fd)
    assert fresh(there / 'f') == b'first second'


def mapped_page(here, there):
    fd = opened(here / 'f', b'...', os.O_RDWR)
    view = mmap.mmap(fd, 0)
    view[0:1] = b'a'
    yield
    other = os.open(there / 'f', os.O_WRONLY)
    os.pwrite(other, b'b', 1)
    os.close(other)
    yield
    sync(here)
    view.flush()
    assert fresh(there / 'f') == view[:] == b'ab.'


def new_file(here, there):
    fd = os.open(here / 'f', RDWR_NEW)
    os.write(fd, b'x' * 100000)
    os.fchmod(fd, 0o751)
    yield
    yield
    sync(there)
    assert not os.listdir(there)
    os.close(fd)
    assert fresh(there / 'f') == b'x' * 100000 and (there / 'f').stat().st_mode & 0o777 == 0o751


def bare_truncation(here, there):
    fd = opened(here / 'f', b'old', os.O_WRONLY | os.O_TRUNC)
    yield
    assert fresh(there / 'f') == b'old'
    with open(there / 'f', 'ab') as file:
        file.write(b'later')
    yield
    os.close(fd)
    assert fresh(there / 'f') == b'later'


def removed_file(here, _):
    fd = opened(here / 'f', b'kept', os.O_RDWR)
    os.setxattr(fd, 'user.a', b'b')
    os.unlink(here / 'f')
    os.pwrite(fd, b'!', 4)
    yield
    yield
    assert os.pread(fd, 9, 0) == b'kept!' and os.fstat(fd).st_nlink == 0 and os.getxattr(fd, 'user.a') == b'b'
    os.close(fd)


def tmpfile(here, there):
    fd = os.open(here, os.O_RDWR | os.O_TMPFILE)
    os.write(fd, b'unnamed')
    yield
    yield
    os.link(f'/proc/self/fd/{fd}', here / 'f', src_dir_fd=fd)
    os.close(fd)
    assert fresh(there / 'f') == b'unnamed'


def readers(here, there):
    """A lock that the new worker restores must not count as a new one, which would move the readers on."""
    fcntl.flock(opened(here / 'lock', b'', os.O_RDONLY), fcntl.LOCK_EX)
    fds = [opened(here / name, b'o' * 200000, os.O_RDONLY) for name in ('before', 'during', 'removed')]
    assert all(os.read(fd, 1) == b'o' for fd in fds)
    sync(there)
    (there / 'before').write_bytes(b'new')
    sync(here)
    yield
    (there / 'during').write_bytes(b'new')
    os.unlink(there / 'removed')
    yield
    for fd in fds:
        assert os.fstat(fd).st_size == 200000 and os.read(fd, 300000) == b'o' * 199999
    assert fresh(here / 'during') == b'new'


def follower(here, there):
    """The fstat(2) is made at another position than the end of the last read, so only the pread(2) shows whose it was."""
    fd = opened(here / 'log', b'old', os.O_RDONLY)
    os.open(here / 'log', os.O_RDONLY)
    assert os.pread(fd, 9, 0) == b'old'
    sync(there)
    (there / 'log').write_bytes(b'newer')
    sync(here)
    assert os.fstat(fd).st_size == 5
    yield
    yield
    assert os.pread(fd, 9, 3) == b'er'


def listing(here, there):
    names = [f'{number:0200}' for number in range(180)]
    for name in names:
        os.mkdir(here / name)
    entries = os.scandir(here)
    first = next(entries).name
    yield
    sync(there)
    os.rmdir(there / first)
    yield
    assert sorted([first] + [entry.name for entry in entries]) == names


def transaction(here, there):
    fd = os.open(here / '.pact/txn', os.O_RDWR)
    os.write(fd, b'create one 1\n')
    yield
    yield
    os.write(fd, b'create two 2\n')
    assert os.read(fd, 99).startswith(b'2 done') and fresh(there / 'one') == b'1'


def control_file(here, there):
    """The kernel knows the file by a node ID that the old program has made."""
    fd = os.open(here / '.pact/data', os.O_WRONLY)
    yield
    yield
    os.write(fd, b'data')
    os.close(fd)
    sync(there)
    assert (there / '.pact/data').read_bytes() == b'data'


def owned_entry(here, there):
    os.mkdir(here / f'{{owner={os.getpid()}}}mine')
    yield
    yield
    sync(there)
    assert os.listdir(there) == ['mine']


def waiters(here, there):
    def take_turn(number):
        with open((there if number == 2 else here) / 'f', 'rb') as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            order.append(number)

    order = []
    fd = opened(here / 'f', b'', os.O_RDONLY)
    fcntl.flock(fd, fcntl.LOCK_EX)
    threads = [threading.Thread(target=take_turn, args=[number], daemon=True) for number in range(5)]
    for count, thread in enumerate(threads, 1):
        thread.start()
        wait_until(lambda: (there / '.pact/locks').read_text().split().count('waits') == count)
    yield
    yield
    assert not order
    os.close(fd)
    wait_until(lambda: len(order) == 5)
    assert order == sorted(order)


def granted_meanwhile(here, there):
    sync(there)
    holder = opened(there / 'f', b'', os.O_RDONLY)
    fcntl.flock(holder, fcntl.LOCK_EX)
    sync(here)
    fd, results = os.open(here / 'f', os.O_RDONLY), []
    threading.Thread(target=lambda: results.append(fcntl.flock(fd, fcntl.LOCK_EX)), daemon=True).start()
    wait_until(lambda: 'waits' in (there / '.pact/locks').read_text())
    yield
    fcntl.flock(holder, fcntl.LOCK_UN)
    yield
    wait_until(lambda: results)


def watcher(here, there):
    def next_name():
        length = struct.unpack('iIII', events.read(16))[3]
        return events.read(length).rstrip(b'\0')

    libc, in_create = ctypes.CDLL(None), 0x100
    events = open(libc.inotify_init(), 'rb')
    assert libc.inotify_add_watch(events.fileno(), bytes(here), in_create) > 0
    sync(there)
    os.mkdir(there / 'before')
    yield
    os.mkdir(there / 'during')
    yield
    os.mkdir(there / 'after')
    assert [next_name() for _ in range(3)] == [b'before', b'during', b'after']


def change_in_place(here, there):
    fd = opened(here / 'f', b'.....', os.O_RDWR)
    os.pwrite(fd, b'a', 1)
    yield
    assert fresh(there / 'f') == b'.....'
    other = os.open(there / 'f', os.O_WRONLY)
    os.pwrite(other, b'b', 3)
    os.close(other)
    yield
    os.close(fd)
    assert fresh(there / 'f') == b'.a.b.'


def play(case, parent):
    here, there = (pathlib.Path(mount, case.__name__) for mount in sys.argv[1:3])
    parts = case(here, there)
    for _ in range(3):
        parent.recv()
        next(parts, None)
        parent.send('done')


def start(case):
    """Each case has its own process, because a lock moves a process's readers on."""
    os.mkdir(f'{sys.argv[1]}/{case.__name__}')
    ours, theirs = multiprocessing.Pipe()
    multiprocessing.get_context('fork').Process(target=play, args=(case, theirs), daemon=True).start()
    theirs.close()
    return ours


def advance(children):
    for child in children:
        child.send('go')
        child.recv()
    print('ready')


def main():
    # A change of names can commit buffers. So the cases with buffers begin last, and end first.
    cases = (listing, owned_entry, waiters, granted_meanwhile, watcher, readers, follower, transaction, control_file, removed_file,
             tmpfile, mapped_page, new_file, bare_truncation, half_rewrite, change_in_place)
    children = [start(case) for case in cases if case.__name__ not in sys.argv[3:]]
    sync(sys.argv[2])
    for _ in range(2):
        advance(children)
        input()
    advance(reversed(children))


main()
