"""turn_kills.py MOUNT: takes the fair lock of the examples again and again, and sometimes dies with it. turn_kills.sh starts it.

The working directory is on a local disk. It has a lock that shows any overlap, and the last count that a job has stored."""
import errno
import fcntl
import os
import random
import signal
import sys

from fair_lock import LockLost, fair_lock

mount = sys.argv[1]


def note(name, text=''):
    with open(name, 'a') as file:
        print(text, file=file)


def count_once(local):
    with open(f'{mount}/count', 'r+b', buffering=0) as shared:
        count, least = int(shared.read()), int(os.pread(local, 9, 0) or 0)
        if count < least:
            note('faults', f'{mount}: a holder reads {count} after {least}')
        os.pwrite(shared.fileno(), b'%09d' % (count + 1), 0)
        os.fsync(shared.fileno())
    os.pwrite(local, b'%09d' % (count + 1), 0)


def job():
    with open('least', 'r+b') as local:
        try:
            fcntl.flock(local, fcntl.LOCK_EX | fcntl.LOCK_NB)
            count_once(local.fileno())
        except BlockingIOError:
            note('faults', f'{mount}: two jobs run at once')
        except OSError:
            return  # A buffered write has gone with its worker.
    note('job-list')


def main():
    choices = random.Random(f'{os.environ["PACT_SEED"]} {os.stat("job-list").st_size} {mount}')
    while not os.path.exists('stop'):
        with fair_lock(f'{mount}/queue'):
            job()
            if choices.random() < 0.03:
                note('deaths')
                os.kill(os.getpid(), signal.SIGKILL)


try:
    main()
except OSError as error:
    if isinstance(error, LockLost) or error.errno not in (errno.EROFS, errno.ETIMEDOUT):  # Those two come from an election.
        note('faults', f'{mount}: {error!r} from {error.__cause__!r}')
