"""busy_writers.py plain|txn SOURCE WATCHED - adds files through one mount's directory, and watches for them in another's."""
import concurrent.futures
import ctypes
import os
import select
import sys
import threading
import time

KIND, SOURCE, WATCHED = sys.argv[1:]
IN_CREATE = 0x100
libc, ended, done = ctypes.CDLL(None), threading.Event(), []
events = libc.inotify_init()
assert libc.inotify_add_watch(events, WATCHED.encode(), IN_CREATE) > 0


def add_files(count):
    with open(f'{SOURCE}/.pact/txn', 'r+b', 0) as txn:
        txn.write(b'create -s added- x\n' * count)
        txn.read()


def hear():
    assert select.select([events], [], [], 60)[0], 'no event comes'
    return os.read(events, 1 << 20).count(b'added-')


def change_names(name):
    while not ended.is_set():
        for call, *names in (os.mkdir, name), (os.rename, name, name + '.moved'), (os.rmdir, name + '.moved'):
            began = time.monotonic()
            call(*names)
            done.append(time.monotonic() - began)


def beside_plain_calls(pool):
    """Prints the number of local changes until all files were heard of, and the longest change in ms."""
    writers = pool.map(change_names, [f'{WATCHED}/local{i}' for i in range(4)])
    add_files(500)
    heard, before = hear(), len(done)
    while heard < 500 and len(done) < 1000:
        heard += hear()
    ended.set()
    list(writers)
    print(len(done) - before, round(max(done) * 1000))


def beside_transactions(pool):
    """Prints by how many files the watcher was behind at most."""
    writers = pool.map(lambda _: done.append(add_files(50)), range(160))
    heard = behind = 0
    while heard < 8000:
        added = 50 * len(done)
        heard += hear()
        behind = max(behind, added - heard)
    list(writers)
    print(behind)


with concurrent.futures.ThreadPoolExecutor(4) as threads:
    try:
        (beside_plain_calls if KIND == 'plain' else beside_transactions)(threads)
    finally:
        ended.set()
