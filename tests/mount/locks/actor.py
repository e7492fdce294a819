"""actor.py FIFOS MOUNT: a process that makes the calls of a lock on command. actors.common starts it.

Each line of FIFOS.in is a Python expression. The answer in FIFOS.out is its value, OK for None, or the name of an errno."""
import errno
import fcntl
import itertools
import os
import signal
import struct
import sys
from concurrent.futures import ThreadPoolExecutor
from fcntl import LOCK_EX, LOCK_NB, LOCK_UN

fifos, mount = sys.argv[1:]
numbers = itertools.count()
entry = turn = None
opened = set()


def at(path):
    return os.path.join(mount, path)


def make(queue, name='{seq}{owner=PID}-ME'):
    global entry
    me = f'{os.path.basename(fifos)}.{next(numbers)}.'
    os.makedirs(at(queue), exist_ok=True)
    os.mkdir(at(f'{queue}/' + name.replace('PID', str(os.getpid())).replace('ME', me)))
    [entry] = [at(f'{queue}/{found}') for found in os.listdir(at(queue)) if me in found]


def take(path, flags=os.O_RDONLY):
    global turn
    turn = os.open(at(path), flags)
    opened.add(turn)


def take_turn_of(queue, index=0, flags=os.O_RDONLY):
    take(f'{queue}/{sorted(os.listdir(at(queue)))[index]}/.pact/turn', flags)


def join(*arguments):
    make(*arguments)
    take(f'{entry}/.pact/turn')


def lock(how=LOCK_EX):
    fcntl.flock(turn, how)


def join_to_write(queue):
    """Opens the turn as fopen(3) does with the mode "w+"."""
    make(queue)
    take(f'{entry}/.pact/turn', os.O_RDWR | os.O_CREAT | os.O_TRUNC)


def lockf(how=LOCK_EX, length=0, start=0):
    fcntl.lockf(turn, how, length, start)


def lock_description(kind):
    fcntl.fcntl(turn, fcntl.F_OFD_SETLKW, struct.pack('hhqqi4x', kind, os.SEEK_SET, 0, 0, 0))


def in_thread(function, *arguments):
    with ThreadPoolExecutor() as pool:
        return pool.submit(function, *arguments).result()


def hold(*arguments):
    join(*arguments)
    lock()


def attempt():
    lock(LOCK_EX | LOCK_NB)


def unlock():
    lock(LOCK_UN)


def close():
    opened.remove(turn)
    os.close(turn)


def close_all():
    while opened:
        os.close(opened.pop())


def change():
    """Makes a change that only a fence refuses."""
    os.utime(mount)


def on_signal(restarts):
    def fail(*_):
        raise OSError(errno.EINTR, '')
    signal.signal(signal.SIGUSR1, (lambda *_: None) if restarts else fail)
    signal.siginterrupt(signal.SIGUSR1, not restarts)


def answer(line):
    try:
        value = eval(line)
    except OSError as error:
        return errno.errorcode[error.errno]
    return 'OK' if value is None else value


def serve():
    commands, answers = open(os.open(f'{fifos}.in', os.O_RDWR)), os.open(f'{fifos}.out', os.O_RDWR)
    os.write(answers, f'{os.getpid()}\n'.encode())
    for line in commands:
        os.write(answers, f'{answer(line)}\n'.encode())


def fork(child_fifos):
    """The child leaves the process group, so only its descriptors and its parent tie it to this process."""
    global fifos
    if os.fork() == 0:
        os.setsid()
        fifos = child_fifos
        serve()


serve()
