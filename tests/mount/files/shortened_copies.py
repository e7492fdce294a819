"""shortened_copies.py CASE HERE THERE ARGUMENT... - reads the kernel's pages of files that another host has shortened.

HERE and THERE are one directory on two hosts. CASE names one of the last three functions."""
import contextlib
import mmap
import multiprocessing
import os
import signal
import sys
import threading
import time
from pathlib import Path

SIZES = [(100, 60), (50_000, 20_000), (9000, 8192), (300_000, 200_000)]


def put(here, there, content):
    with open(there, 'wb') as file:
        file.write(content)
    with opened(os.path.dirname(here)) as directory:
        os.fsync(directory)


@contextlib.contextmanager
def opened(path, flags=os.O_RDONLY):
    fd = os.open(path, flags)
    try:
        yield fd
    finally:
        os.close(fd)


def await_session(mount, line):
    deadline = time.monotonic() + 60
    while line not in Path(f'{mount}/.pact/session').read_text().splitlines():
        assert time.monotonic() < deadline, f'the session never shows {line}'
        time.sleep(0.005)


def copy(fd):
    """Copies up to the end, as shutil.copyfile and BusyBox's cat do."""
    with open(os.memfd_create('copy'), 'rb') as sink:
        os.lseek(fd, 0, os.SEEK_SET)
        while os.sendfile(sink.fileno(), fd, None, 1 << 20):
            pass
        sink.seek(0)
        return sink.read()


def poll(target, has_begun):
    os.stat(target)
    has_begun.set()
    while True:
        os.stat(target)


@contextlib.contextmanager
def polled(target):
    has_begun = multiprocessing.Event()
    poller = multiprocessing.Process(target=poll, args=(target, has_begun))
    poller.start()
    try:
        assert has_begun.wait(60), 'the poller does not begin'
        yield
    finally:
        poller.kill()
        poller.join()


def copy_after_change(here, there, copier, poller, old_size, new):
    put(here, there, b'o' * old_size)
    with opened(here) as old, opened(here, os.O_RDWR if copier == 'writable' else os.O_RDONLY) as kept:
        os.read(old, 10)
        if copier == 'same':
            copy(kept)
        put(here, there, new)
        with polled(here if poller == 'path' else old):
            if copier in ('same', 'writable'):
                return copy(kept)
            with opened(here + '.link' * (copier == 'link')) as fd:
                return copy(fd)


def copy_rounds(here, there, copier, poller, rounds):
    put(here, there, b'')
    if copier == 'link':
        os.link(there, there + '.link')
    for number in range(rounds):
        old_size, new_size = SIZES[number % len(SIZES)]
        new = b'n' * new_size
        got = copy_after_change(here, there, copier, poller, old_size, new)
        if got != new:
            sys.exit(f'round {number}: {len(got)} bytes with {got.count(0)} zeros instead of {new_size} bytes')


def exact(here, there, copier, poller, rounds, files='1'):
    """Copies while a descriptor of the old version is open, and a further process polls the attributes without a pause.

    No copy overlaps a change, so each copy must be the new content. Each of `files` processes has its own file.

    copier: `same` copies twice through one descriptor, `new` opens the file for the copy, and `link` opens a hard link for it.
            `writable` opens the file for writing before the change.
    poller: `path` calls stat(2), and `old` calls fstat(2) on a descriptor of the old version."""
    multiprocessing.set_start_method('fork')
    names = [f'{os.getpid()}-{number}' for number in range(int(files))]
    copiers = [multiprocessing.Process(target=copy_rounds, args=(f'{here}/{name}', f'{there}/{name}', copier, poller, int(rounds)))
               for name in names]
    for process in copiers:
        process.start()
    for process in copiers:
        process.join()
    sys.exit(any(process.exitcode for process in copiers))


def truncating(here, there, replica):
    """Copies while a truncation waits for the stopped replica. The kernel takes no size in that time."""
    path = f'{here}/truncating'
    put(path, f'{there}/truncating', b'o' * 50_000)
    with opened(path, os.O_RDWR) as fd, opened(path) as old:
        os.read(old, 10)
        put(path, f'{there}/truncating', b'n' * 20_000)
        os.kill(int(replica), signal.SIGSTOP)
        try:
            threading.Thread(target=os.truncate, args=(path, 30_000)).start()
            await_session(here, 'in_flight 1')
            assert copy(fd).startswith(b'n' * 20_000)
        finally:
            os.kill(int(replica), signal.SIGCONT)


def faulting(here, there):
    """Touches the last page of a private mapping, and then a changed page beyond the end. SIGBUS would end this process."""
    path = f'{here}/mapped'
    put(path, f'{there}/mapped', b'o' * 200_000)
    with opened(path) as fd, mmap.mmap(fd, 0, mmap.MAP_PRIVATE) as mapping:
        mapping[199_000] = ord('p')
        put(path, f'{there}/mapped', b'n' * 20_000)
        await_session(here, 'events_pending 0')
        assert mapping[19_999] == ord('n') and mapping[199_000] == ord('p')


{'exact': exact, 'truncating': truncating, 'faulting': faulting}[sys.argv[1]](*sys.argv[2:])
