"""processes.py COUNT TMPFS HERE THERE - checks that processes which share a file get the results of a local disk.

In each of COUNT random sequences, three actors take turns on one file: first below TMPFS, and then below HERE. THERE is
the same directory on another mount. Under a lock in the mount, one of three siblings may work there. Every call must
give the same result, except as Script says. search.py has the options."""
import fcntl
import os
import resource
import shutil
import signal
import struct
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from os import O_ACCMODE, O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY

import calls
from process import Failure, Process, comes_true
from search import WITHOUT, Flags, brief, search, some_kinds

ACTORS = range(3)
SHAPES = 'siblings', 'workers', 'daemon', 'threads'
LOCKS, NAME_LOCKS = ('flock', 'fcntl', 'OFD'), ('mkdir', 'O_EXCL', 'link')
TURNS = ('pipe', 'outside') * 3 + LOCKS + NAME_LOCKS
CROWD, LATE_S, FIRST_SIZE = 300, 10, 16


class Calls:
    """Each public method is a call of one actor. An instance lives in the actor's process."""

    def __init__(self, directory):
        self.directory, self.path, self.fd, self.held = directory, f'{directory}/f', None, None
        self.thread = None

    def open(self, flags):
        self.fd = os.open(self.path, flags)

    def close(self):
        os.close(self.fd)

    def renumber(self):
        old, self.fd = self.fd, os.dup(self.fd)
        os.close(old)

    def pread(self, length, offset):
        return os.pread(self.fd, length, offset)

    def pwrite(self, tag, length, offset):
        return os.pwrite(self.fd, calls.pattern(tag, length), offset)

    def ftruncate(self, size):
        os.ftruncate(self.fd, size)

    def fallocate(self, length, offset):
        os.posix_fallocate(self.fd, offset, length)

    def fsync(self):
        os.fsync(self.fd)

    def fstat(self):
        return os.fstat(self.fd).st_size

    def stat(self):
        return os.stat(self.path).st_size

    def cat(self):
        return calls.get(self.path)

    def echo(self, tag, length):
        return calls.put(self.path, calls.pattern(tag, length))

    def lock(self, how):
        name = f'{self.directory}/held'
        if how in NAME_LOCKS:
            calls.catch_up(self.directory)  # The mount may still show the last holder's name.
            {'mkdir': os.mkdir, 'O_EXCL': lambda path: os.close(os.open(path, O_WRONLY | O_CREAT | O_EXCL)),
             'link': lambda path: os.link(f'{self.directory}/lock', path)}[how](name)
            return
        self.held = os.open(f'{TMPFS if how == "outside" else self.directory}/lock', O_RDWR)
        if how == 'OFD':
            fcntl.fcntl(self.held, fcntl.F_OFD_SETLKW, struct.pack('hhqqi4x', fcntl.F_WRLCK, 0, 0, 0, 0))
        else:
            calls.lock(self.held, 'fcntl' if how == 'fcntl' else 'flock')

    def unlock(self, how):
        if how in NAME_LOCKS:
            (os.rmdir if how == 'mkdir' else os.unlink)(f'{self.directory}/held')
        else:
            os.close(self.held)


OWN = {}  # The Calls of the actors in this process.


def join(actor, directory, fd, has_thread, others):
    """Runs in the actor's process. The other descriptors take the low numbers."""
    OWN[actor] = Calls(directory)
    OWN[actor].fd, OWN[actor].thread = fd, has_thread and ThreadPoolExecutor(1)
    for _ in range(others):
        os.eventfd(0)


def act(actor, kind, *arguments):
    own = OWN[actor]
    call = calls.outcome, getattr(own, kind), *arguments
    return own.thread.submit(*call).result() if own.thread else call[0](*call[1:])


@dataclass
class Cast:
    shape: str
    turns: str
    crowded: tuple  # The actors that have many other descriptors.
    remote: bool  # The last actor works on the other host.

    def process_of(self, actor):
        return 0 if self.shape == 'threads' else actor


@dataclass
class Open:
    flags: int
    stale: bool = False  # Another process has replaced bytes that the descriptor may keep.
    read_start: bool = False
    silent: bool = False  # It has emptied the file and has not written yet.
    overtaken: bool = False


class Script:
    """Turns steps into calls. These are the differences from a local disk that WRITING in pactfs-semantics(7) states:

    - A read-only descriptor keeps its version until it moves on. Its results in between are not compared.
    - A kill undoes an O_TRUNC that no write has followed. So such a victim syncs first.
    - The first write after O_TRUNC replaces a rewrite that another process has finished. So that writer truncates again.
      An fallocate within the file changes nothing, and is no write.
    - Other hosts do not see a bare O_TRUNC. With two hosts, a write therefore follows it."""

    def __init__(self, cast, steps):
        self.cast, self.calls, self.excused, self.size = cast, [], set(), FIRST_SIZE
        self.opens = {actor: Open(O_RDWR) for actor in ACTORS} if cast.shape == 'daemon' else {}
        for actor, kind, *arguments in steps:
            if self.is_possible(actor, kind):
                self.add_turn(actor, kind, arguments)
        for actor in list(self.opens):
            self.add_turn(actor, 'close', ())

    def is_possible(self, actor, kind):
        own = self.opens.get(actor)
        if kind == 'kill':
            return self.cast.shape != 'threads' and (actor or self.cast.shape != 'workers')
        if kind in ('stat', 'cat', 'echo', 'open'):
            return kind != 'open' or not own
        barred = {'pread': O_WRONLY, 'pwrite': O_RDONLY, 'ftruncate': O_RDONLY, 'fallocate': O_RDONLY}.get(kind)
        return own and own.flags & O_ACCMODE != barred

    def add_turn(self, actor, kind, arguments):
        """A parent holds the lock for its workers."""
        holder = 0 if self.cast.shape == 'workers' else actor
        locks = self.cast.turns != 'pipe' and kind != 'kill'
        if locks:
            self.calls.append((holder, 'lock', self.cast.turns))
        if locks and self.cast.turns in LOCKS:
            self.move_on(holder)
        self.add(actor, kind, *arguments)
        if self.cast.remote and kind == 'open' and arguments[0] & O_TRUNC:
            self.add(actor, 'pwrite', 1, 1, 0)
        if locks:
            self.calls.append((holder, 'unlock', self.cast.turns))

    def move_on(self, actor):
        for other, its in self.opens.items():
            its.stale &= self.cast.process_of(other) != self.cast.process_of(actor)

    def note_change(self, actor, empties):
        for its in self.opens.values():
            its.stale |= its.flags == O_RDONLY and (empties or its.read_start)
        self.move_on(actor)

    def size_after(self, own, kind, arguments):
        if kind == 'pwrite' and own.flags & O_APPEND:
            return self.size + arguments[1]
        if kind in ('pwrite', 'fallocate'):
            return max(self.size, sum(arguments[-2:]))
        if kind in ('ftruncate', 'echo'):
            return arguments[-1]
        return 0 if kind == 'open' and own.silent else self.size

    def add(self, actor, kind, *arguments):
        own = self.opens.get(actor)
        changes = kind in ('pwrite', 'ftruncate') or (kind == 'fallocate' and sum(arguments) > self.size)
        if changes and own.silent:
            own.silent = False
            if own.overtaken:
                self.add(actor, 'ftruncate', 0)
        if kind == 'kill' and own and own.silent:
            self.add(actor, 'fsync')
        if kind == 'open':
            own = self.opens[actor] = Open(arguments[0], silent=bool(arguments[0] & O_TRUNC))
        if changes or (kind == 'open' and own.silent):
            self.note_change(actor, kind == 'open' or (kind, *arguments) == ('ftruncate', 0))
        if kind == 'echo':
            self.note_change(actor, True)
        if kind == 'echo' or (kind in ('close', 'kill') and own and own.flags & O_TRUNC and not own.silent):
            for other, its in self.opens.items():
                its.overtaken |= self.cast.process_of(other) != self.cast.process_of(actor)
        if kind == 'pread' and arguments[1] == 0:
            own.stale, own.read_start = own.stale and not own.read_start, True
        if kind in ('pread', 'fstat') and own.stale:
            self.excused.add(len(self.calls))
        if kind in ('close', 'kill'):
            self.opens.pop(actor, None)
        self.size = self.size_after(own, kind, arguments)
        self.calls.append((actor, kind, *arguments))


class Stage:
    """The processes of one run."""

    def __init__(self, cast, here, there):
        self.cast, self.directories, self.processes = cast, (here, here, there if cast.remote else here), {}
        calls.put(f'{here}/f', calls.pattern(0, FIRST_SIZE))
        calls.put(f'{here}/lock', b'')
        calls.catch_up(os.path.dirname(there))
        founder = Process() if cast.shape == 'daemon' else None
        fd = founder and founder(os.open, f'{here}/f', O_RDWR)
        for actor in ACTORS:
            self.start(actor, founder, fd)
        if founder:
            founder.exit()

    def start(self, actor, parent=None, fd=None):
        first = self.processes.get(0)
        has_thread = self.cast.shape == 'threads'
        self.processes[actor] = (has_thread and first) or Process(first if self.cast.shape == 'workers' else parent)
        if self.cast.shape == 'workers' and actor:
            self.processes[actor](close_inherited)
        self.processes[actor](join, actor, self.directories[actor], fd, has_thread, CROWD * (actor in self.cast.crowded))

    def call(self, actor, kind, *arguments):
        if kind != 'kill':
            return self.processes[actor](act, actor, kind, *arguments)
        self.processes[actor].kill(getattr(signal, arguments[0]))
        return self.start(actor)


def close_inherited():
    for fd in os.listdir('/proc/self/fd'):
        if calls.outcome(os.readlink, f'/proc/self/fd/{fd}') == OWN[0].path:
            os.close(int(fd))


def run(script, here, there, expected=None):
    stage, results = Stage(script.cast, here, there), []
    for index, call in enumerate(script.calls):
        results.append(stage.call(*call))
        if expected and results[-1] != expected[index] and (index not in script.excused or isinstance(results[-1], str)):
            raise Failure(f'{listing(script, results)}    tmpfs gives {brief(expected[index])}')
    Process.kill_all()
    return results


def listing(script, results):
    return f'    {script.cast}\n' + ''.join(f'    {actor}: {kind}{brief(arguments)} = {brief(result)}\n'
                                            for (actor, kind, *arguments), result in zip(script.calls, results) if 'lock' not in kind)


def play(steps):
    if not steps or not isinstance(steps[0], Cast):  # The search has shrunk the cast away.
        return
    script, here = Script(steps[0], steps[1:]), tempfile.mkdtemp(dir=HERE)
    local, there = (f'{top}/{os.path.basename(here)}' for top in (TMPFS, THERE))
    os.mkdir(local)

    def committed():
        calls.catch_up(there)
        return calls.get(f'{there}/f')

    try:
        results = run(script, here, there, run(script, local, local))
        # pactfs-semantics(7) lets a commit follow the close if a child has shared the descriptor.
        if not comes_true(lambda: committed() == calls.get(f'{local}/f'), LATE_S * (script.cast.shape in ('workers', 'daemon'))):
            raise Failure(f'{listing(script, results)}    the other host has {brief(committed())}, '
                          f'and tmpfs has {brief(calls.get(f"{local}/f"))}')
    finally:
        Process.kill_all()
        shutil.rmtree(local)
        shutil.rmtree(here, ignore_errors=True)


WEIGHTS = dict(open=14, close=3, renumber=1, pread=12, pwrite=12, ftruncate=3, fallocate=1, fsync=2, fstat=3, stat=2, cat=2, echo=2, kill=2)
FLAGS = O_RDONLY, O_RDONLY, O_RDWR, O_RDWR, O_RDWR, O_WRONLY, O_WRONLY | O_APPEND, O_WRONLY | O_TRUNC, O_RDWR | O_TRUNC


def generate(chance):
    shape, turns = (chance.choice([each for each in choices if each not in WITHOUT]) for choices in (SHAPES, TURNS))
    cast = Cast(shape, turns, tuple(actor for actor in ACTORS if chance.random() < 0.2),
                shape == 'siblings' and turns in LOCKS + NAME_LOCKS and chance.random() < 0.7)
    unit, kinds = chance.choice((4, 4, 3000)), some_kinds(chance, WEIGHTS, ('open', 'pread', 'pwrite'))
    values = dict(flags=lambda: Flags(chance.choice(FLAGS)), tag=lambda: chance.randrange(1, 10000),
                  length=lambda: unit * chance.choice((1, 1, 2, 5)), offset=lambda: unit * chance.choice((0, 0, 1, 1, 2, 3)),
                  size=lambda: unit * chance.choice((0, 0, 2, 6)))

    def arguments(kind):
        if kind == 'kill':
            return [chance.choice(('SIGTERM', 'SIGKILL'))]
        code = getattr(Calls, kind).__code__
        return [values[name]() for name in code.co_varnames[1:code.co_argcount]]

    return [cast] + [(chance.choice(ACTORS), kind, *arguments(kind))
                     for kind in chance.choices(list(kinds), list(kinds.values()), k=chance.randint(15, 45))]


if __name__ == '__main__':
    TMPFS, HERE, THERE = sys.argv[2:5]
    TMPFS = tempfile.mkdtemp(dir=TMPFS)
    calls.put(f'{TMPFS}/lock', b'')
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    sys.exit(search(int(sys.argv[1]), generate, play))
