"""sharing.py NAME ARGUMENT... - the parts of sharing.sh that need several processes.

$ON_B is the command that runs a program on the host of the mount $B."""
import contextlib
import itertools
import json
import os
import signal
import sqlite3
import subprocess
import sys

import plyvel


def started(function, path, *arguments):
    """Calls the function in a new process on the host of the path. That process ends with this one."""
    dies_with_parent = ['setpriv', '--pdeathsig', 'KILL']
    host = [*dies_with_parent, *os.environ['ON_B'].split()] if path.startswith(os.environ['B'] + '/') else []
    return subprocess.Popen([*host, *dies_with_parent, sys.executable, '-B', __file__, function.__name__, path, *map(str, arguments)])


def sync_parent(path):
    subprocess.run(['sync', os.path.dirname(path)], check=True)


def store_and_die(path, first, name):
    database = plyvel.DB(path, create_if_missing=True)
    for key in range(int(first), int(first) + 100):
        database.put(b'%04d' % key, b'value')
    os.kill(os.getpid(), getattr(signal, name))


def check_records(path):
    sync_parent(path)
    keys = [int(key) for key, _ in plyvel.DB(path)]
    assert keys == list(range(300)), f'{len(keys)} of 300 records are left'


def leveldb(here, there, name):
    for first in range(0, 300, 100):
        started(store_and_die, here, first, name).wait()
    assert started(check_records, there).wait() == 0


def connected(path, mode):
    sync_parent(path)
    while True:
        database = sqlite3.connect(path, timeout=120, isolation_level=None)
        try:
            assert database.execute(f'pragma journal_mode={mode}').fetchone() == (mode,)
            return contextlib.closing(database)
        except sqlite3.OperationalError as error:  # On a busy machine, the other host's turn can last over 10 s.
            database.close()
            if mode != 'wal' or str(error) != 'locking protocol':
                raise


def count(path, mode):
    with connected(path, mode) as database:
        for _ in range(15):
            database.executescript('begin immediate; insert into steps select count(*), zeroblob(900) from steps; commit')


def check_steps(path, mode):
    with connected(path, mode) as database:
        assert database.execute('pragma integrity_check').fetchall() == [('ok',)]
        assert [number for number, in database.execute('select number from steps order by rowid')] == list(range(60))


def sqlite(mode, *paths):
    with connected(paths[0], mode) as database:
        database.execute('create table steps (number, filler)')
    for process in [started(count, path, mode) for path in paths * 2]:
        assert process.wait() == 0
    assert started(check_steps, paths[1], mode).wait() == 0


def version(number):
    return f'- {number}\n' * number


def rewrite(path, numbers):
    for number in numbers:
        with open(path, 'wb', buffering=0) as file:
            file.write(version(number)[:5].encode())
            file.write(version(number)[5:].encode())


def keep_rewriting(path, *bounds):
    sync_parent(path)
    rewrite(path, itertools.cycle(range(*map(int, bounds))))


def readings(here, there, *command):
    """Goes on until the reader has met many changes."""
    rewrite(here, [10])
    started(keep_rewriting, here, 10, 40, 2)
    started(keep_rewriting, there, 39, 10, -2)
    with subprocess.Popen(command, stdout=subprocess.PIPE) as reader:
        try:
            texts = [text for text, _ in itertools.islice(itertools.groupby(map(json.loads, reader.stdout)), 300)]
        finally:
            reader.kill()
    mixed = set(texts) - set(map(version, range(10, 40)))
    assert len(texts) == 300 and not mixed, f'{len(texts)} readings, with these that nobody wrote: {mixed}'


globals()[sys.argv[1]](*sys.argv[2:])
