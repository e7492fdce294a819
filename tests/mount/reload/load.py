"""load.py PROGRAM DIRECTORY END: runs a program until the file END exists, and prints its number of rounds. Any error is fatal."""
import fcntl
import os
import pathlib
import sqlite3
import sys
import time


def database():
    connection = sqlite3.connect('db', timeout=300)
    while True:
        with connection:
            connection.execute('insert into t values (randomblob(20))')
        yield


def counter():
    while True:
        with open('counter', 'r+') as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            value = int(file.read())
            file.seek(0)
            file.write(str(value + 1))
        yield


def stream():
    """Its file always has uncommitted writes."""
    with open('stream', 'wb', buffering=0) as file:
        while True:
            file.write(b'x')
            yield


def publisher():
    while True:
        with open('new', 'wb', buffering=0) as file:
            file.write(b'first ')
            time.sleep(0.01)
            file.write(b'second')
        os.rename('new', 'published')
        yield


def reader():
    while True:
        assert pathlib.Path('published').read_bytes() == b'first second'
        yield


def maker():
    for number in range(1, sys.maxsize):
        os.mkdir(f'watched/{number}')
        os.rmdir(f'watched/{number}')
        yield


def sequencer():
    while True:
        os.mkdir('sequence/{seq}')
        yield


os.chdir(sys.argv[2])
for rounds, _ in enumerate(globals()[sys.argv[1]](), 1):
    if rounds == 1:
        print('runs', file=sys.stderr, flush=True)
    if os.path.exists(sys.argv[3]):
        break
    time.sleep(0.2 if os.environ.get('PACT_EMULATED') else 0.02)
print(rounds)
