"""sharing.py NAME ARGUMENT... - the parts of sharing.sh that need several processes."""
import contextlib
import itertools
import json
import multiprocessing
import os
import signal
import sqlite3
import subprocess
import sys

import plyvel

FORKS = multiprocessing.get_context('fork')


def started(function, *arguments):
    process = FORKS.Process(target=function, args=arguments, daemon=True)
    process.start()
    return process


def sync_parent(path):
    subprocess.run(['sync', os.path.dirname(path)], check=True)


def store_and_die(path, keys, number):
    database = plyvel.DB(path, create_if_missing=True)
    for key in keys:
        database.put(b'%04d' % key, b'value')
    os.kill(os.getpid(), number)


def leveldb(here, there, name):
    for first in range(0, 300, 100):
        started(store_and_die, here, range(first, first + 100), getattr(signal, name)).join()
    sync_parent(there)
    keys = [int(key) for key, _ in plyvel.DB(there)]
    assert keys == list(range(300)), f'{len(keys)} of 300 records are left'


def connected(path, mode):
    sync_parent(path)
    database = sqlite3.connect(path, timeout=120, isolation_level=None)
    assert database.execute(f'pragma journal_mode={mode}').fetchone() == (mode,)
    return contextlib.closing(database)


def count(path, mode):
    with connected(path, mode) as database:
        for _ in range(15):
            database.executescript('begin immediate; insert into steps select count(*), zeroblob(900) from steps; commit')


def sqlite(mode, *paths):
    with connected(paths[0], mode) as database:
        database.execute('create table steps (number, filler)')
    for process in [started(count, path, mode) for path in paths * 2]:
        process.join()
    with connected(paths[1], mode) as database:
        assert database.execute('pragma integrity_check').fetchall() == [('ok',)]
        assert [number for number, in database.execute('select number from steps order by rowid')] == list(range(60))


def version(number):
    return f'- {number}\n' * number


def rewrite(path, numbers):
    for number in numbers:
        with open(path, 'wb', buffering=0) as file:
            file.write(version(number)[:5].encode())
            file.write(version(number)[5:].encode())


def readings(here, there, *command):
    """Goes on until the reader has met many changes."""
    rewrite(here, [10])
    sync_parent(there)
    for path, numbers in (here, range(10, 40, 2)), (there, range(39, 10, -2)):
        started(rewrite, path, itertools.cycle(numbers))
    with subprocess.Popen(command, stdout=subprocess.PIPE) as reader:
        try:
            texts = [text for text, _ in itertools.islice(itertools.groupby(map(json.loads, reader.stdout)), 300)]
        finally:
            reader.kill()
    mixed = set(texts) - set(map(version, range(10, 40)))
    assert len(texts) == 300 and not mixed, f'{len(texts)} readings, with these that nobody wrote: {mixed}'


globals()[sys.argv[1]](*sys.argv[2:])
