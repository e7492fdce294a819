#!/usr/bin/python3
"""A fair lock for Python's standard library. Write `with fair_lock(DIRECTORY):` around the work."""
import contextlib
import errno
import fcntl
import os
import threading
import time
import uuid
from collections.abc import Iterator


class LockLost(OSError):
    """Another process may have got the lock meanwhile."""


def _find_entry(directory: str, me: str) -> str:
    return os.path.join(directory, next((name for name in os.listdir(directory) if name.endswith(me)), me))


def _remove_entry(directory: str, me: str) -> None:
    """Tries again until an outage is over, because the entry blocks all hosts while this process lives."""
    while True:
        try:
            descriptor = os.open(directory, os.O_RDONLY)
            try:
                os.fsync(descriptor)  # This shows the entry of a mkdir that has timed out.
            finally:
                os.close(descriptor)
            os.rmdir(_find_entry(directory, me))
            return
        except OSError as error:
            if error.errno not in (errno.ETIMEDOUT, errno.EROFS, errno.EMFILE, errno.ENFILE):
                return
            time.sleep(1)


@contextlib.contextmanager
def fair_lock(directory: str) -> Iterator[int]:
    """Yields the lock's descriptor. Raises OSError if the lock cannot be taken, and LockLost if it may have been lost."""
    def flock(operation: int) -> None:
        try:
            fcntl.flock(turn, operation)
        except OSError as error:
            raise LockLost(f'{directory}: the lock may have been lost') from error

    me = f'-{os.uname().nodename}-{uuid.uuid4()}'
    with contextlib.ExitStack() as files:
        entered = False
        try:
            os.makedirs(f'{directory}/{{seq}}{{owner={os.getpid()}}}{me}')
            entered = True
            turn = files.enter_context(open(f'{_find_entry(directory, me)}/.pact/turn', 'rb'))
            flock(fcntl.LOCK_EX)
        except BaseException as error:
            # After EROFS there is certainly no entry, so the attempts of a long outage start no threads.
            if entered or not isinstance(error, OSError) or error.errno != errno.EROFS:
                remover = threading.Thread(target=_remove_entry, args=(os.path.abspath(directory), me), daemon=True)
                remover.start()
                remover.join(timeout=1)
            raise
        try:
            yield turn.fileno()
        finally:
            flock(fcntl.LOCK_UN)


if __name__ == '__main__':
    with fair_lock('/mnt/pact/locks/backup'):
        print('I hold the lock')
