#!/usr/bin/python3
"""A fair lock for Python's standard library. Write `with fair_lock(DIRECTORY):` around the work."""
import contextlib
import os
import socket
import time
import uuid
from collections.abc import Iterator


class LockLost(OSError):
    """Another process may have got the lock meanwhile."""


@contextlib.contextmanager
def fair_lock(directory: str) -> Iterator[None]:
    """Raises OSError if the lock cannot be taken, and LockLost after work that may have lost the lock."""
    me = f'-{socket.gethostname()}-{uuid.uuid4()}'
    os.makedirs(directory, exist_ok=True)
    # {seq} becomes the next number. {owner=PID} removes the entry when this process ends, even by a crash.
    os.mkdir(f'{directory}/{{seq}}{{owner={os.getpid()}}}{me}')

    def look() -> tuple[str, bool]:
        queue = sorted(name for name in os.listdir(directory) if name[0].isdigit())
        for name in queue:
            if name.endswith(me):
                return name, name == queue[0]
        raise LockLost(f'{directory}: the place in the queue is lost')

    mine, is_first = look()
    try:
        while not is_first:
            time.sleep(0.1)
            mine, is_first = look()
        yield
    finally:
        try:
            os.rmdir(f'{directory}/{mine}')
        except OSError as error:
            raise LockLost(f'{directory}: the lock may have been lost') from error


if __name__ == '__main__':
    with fair_lock('/mnt/pact/locks/backup'):
        print('I hold the lock')
