#!/usr/bin/python3
"""A fair lock for Python's standard library. Write `with fair_lock(DIRECTORY):` around the work."""
import contextlib
import fcntl
import os
import uuid
from collections.abc import Iterator


class LockLost(OSError):
    """Another process may have got the lock meanwhile."""


@contextlib.contextmanager
def fair_lock(directory: str) -> Iterator[int]:
    """Yields the lock's descriptor. Raises OSError if the lock cannot be taken, and LockLost if it may have been lost."""
    def flock(operation: int) -> None:
        try:
            fcntl.flock(turn, operation)
        except OSError as error:
            raise LockLost(f'{directory}: the lock may have been lost') from error

    me = f'-{os.uname().nodename}-{uuid.uuid4()}'
    os.makedirs(f'{directory}/{{seq}}{{owner={os.getpid()}}}{me}')
    mine = next((name for name in os.listdir(directory) if name.endswith(me)), me)
    with open(f'{directory}/{mine}/.pact/turn', 'rb') as turn:
        flock(fcntl.LOCK_EX)
        try:
            yield turn.fileno()
        finally:
            flock(fcntl.LOCK_UN)


if __name__ == '__main__':
    with fair_lock('/mnt/pact/locks/backup'):
        print('I hold the lock')
