"""sqlite_wal.py NAME PATH ARGUMENT... - the programs of sqlite_wal.sh."""
import contextlib
import fcntl
import os
import sqlite3
import struct
import sys
import time

FLOCK = 'hhqqi4x'
TYPES = {fcntl.F_RDLCK: 'shared', fcntl.F_WRLCK: 'exclusive', fcntl.F_UNLCK: 'free'}


def say(text):
    print(text, flush=True)


def test(path, byte):
    answer = fcntl.fcntl(os.open(path, os.O_RDWR), fcntl.F_GETLK, struct.pack(FLOCK, fcntl.F_WRLCK, 0, int(byte), 1, 0))
    say(TYPES[struct.unpack(FLOCK, answer)[0]])


def share(path, *locked):
    """Asks for a shared lock on each byte, and keeps the file open."""
    fd = os.open(path, os.O_RDWR | os.O_CREAT)
    try:
        for byte in locked:
            fcntl.lockf(fd, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, int(byte))
        say('granted')
    except BlockingIOError:
        say('refused')
    time.sleep(1000)


def serve(path):
    """Runs each line of the input through one connection, and prints its result."""
    database = sqlite3.connect(path, timeout=60, isolation_level=None)
    for line in sys.stdin:
        try:
            say((database.execute(line).fetchall() or [['done']])[0][0])
        except sqlite3.Error as error:
            say(error)
    database.close()


def count(path, updates):
    """Makes each update through a new connection."""
    for _ in range(int(updates)):
        while True:
            with contextlib.closing(sqlite3.connect(path, timeout=60, isolation_level=None)) as database:
                try:
                    database.execute('update t set n = n + 1')
                    break
                except sqlite3.OperationalError as error:
                    if str(error) != 'locking protocol':
                        raise


globals()[sys.argv[1]](*sys.argv[2:])
