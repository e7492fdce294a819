"""unsubscribes.py CASE NEAR FAR: a file comes into use on FAR while that mount unsubscribes from its directory.

A writer on NEAR counts up in the file, and after each step in a clock. So a reader on FAR that has seen a number in the
clock must find at least that number in the file. The pauses only aim at the round trip in which the unsubscribe is under
way. A right mount passes with any timing."""
import ctypes
import errno
import itertools
import os
import struct
import subprocess
import sys
import tempfile
import threading
import time

CASE, NEAR, FAR = sys.argv[1:4]
TRIP_S = float(os.environ['TRIP_MS']) / 1000
STEP_S = TRIP_S / 8
TOP = os.path.basename(tempfile.mkdtemp(dir=NEAR))
NEAR, FAR = f'{NEAR}/{TOP}', f'{FAR}/{TOP}'
libc = ctypes.CDLL(None, use_errno=True)


def sync(directory):
    fd = os.open(directory, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def put(fd, number):
    os.pwrite(fd, b'%9d' % number, 0)
    os.fsync(fd)


def get(fd):
    return int(os.pread(fd, 9, 0))


def create(path):
    os.makedirs(os.path.dirname(f'{NEAR}/{path}'), exist_ok=True)
    fd = os.open(f'{NEAR}/{path}', os.O_CREAT | os.O_WRONLY)
    put(fd, 0)
    return fd


def count(file, clock):
    for number in itertools.count(1):
        put(file, number)
        put(clock, number)
        time.sleep(STEP_S)


def begin(path):
    """Starts the writer, and returns the reader's descriptor of the clock."""
    threading.Thread(target=count, args=(create(path), create('clock')), daemon=True).start()
    sync(os.path.dirname(FAR))
    return os.open(f'{FAR}/clock', os.O_RDONLY)


def follow(file, clock):
    """Reads for more than two round trips, after which the mount and the replica agree again."""
    end = get(clock) + round(2.5 * TRIP_S / STEP_S)
    deadline = time.monotonic() + 60
    while (now := get(clock)) < end:
        found = get(file)
        assert found >= now, f'the file has {found} after the clock has shown {now}'
        assert time.monotonic() < deadline, 'the clock stands still'
        time.sleep(STEP_S / 4)


def forget():
    subprocess.run([os.environ['PACT_TESTS'] + '/forget_names', os.path.dirname(FAR)], check=True)


def by_path():
    """The listing of `a` brings `a/b` along, and crosses what the mount says about `a/b`."""
    clock = begin('a/b/file')
    os.stat(f'{FAR}/a/b/file')
    forget()
    time.sleep(TRIP_S / 3)
    follow(os.open(f'{FAR}/a/b/file', os.O_RDONLY), clock)


def by_handle():
    clock = begin('a/file')
    handle = ctypes.create_string_buffer(struct.pack('I', 128), 136)
    assert libc.name_to_handle_at(-100, f'{FAR}/a/file'.encode(), handle, ctypes.byref(ctypes.c_int()), 0) == 0
    forget()
    time.sleep(TRIP_S / 3)
    file = libc.open_by_handle_at(clock, handle, os.O_RDONLY)
    if file >= 0:
        follow(file, clock)
    else:  # The view has dropped the file already.
        assert ctypes.get_errno() == errno.ESTALE, os.strerror(ctypes.get_errno())


def by_move(move):
    """The mount has only read `old` ahead, so it unsubscribes at the first change there."""
    os.mkdir(f'{NEAR}/old')
    clock = begin('file')
    file = os.open(f'{FAR}/file', os.O_RDONLY)
    get(file)  # Each later read of offset 0 gets the newest version.
    os.mkdir(f'{NEAR}/old/first')
    time.sleep(TRIP_S * 0.6)
    move(f'{NEAR}/file', f'{NEAR}/old/file')
    follow(file, clock)


def link_and_unlink(old, new):
    os.link(old, new)
    os.unlink(old)


{'path': by_path, 'handle': by_handle, 'rename': lambda: by_move(os.rename), 'link': lambda: by_move(link_and_unlink)}[CASE]()
