"""hosts.py [--forgets] [--token TOKEN] COUNT OBSERVER HOST... - checks the rules of WRITING in pactfs-semantics(7) with model.py.

OBSERVER and each HOST are one directory on different mounts with commit=1h. Two unrelated processes on each HOST make
random calls, one at a time. After each call, the test reads all files on OBSERVER. The call's result and those files
must agree with the model. search.py has the options for the COUNT sequences.

WITHOUT also takes `overlap`, so that no two hosts have buffered writes to one file, and `directory_time`, to leave
that check out."""
import argparse
import contextlib
import os
import shutil
import sys
import tempfile
from os import O_ACCMODE, O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_SYNC, O_TRUNC, O_WRONLY

import calls
from model import ERROR, World
from process import Failure, Process, comes_true
from search import WITHOUT, Flags, brief, search, some_kinds

NAMES = 'fghi'
LATE_S = 5
UNSPLIT_BYTES = 255 * 4096  # The kernel may split a longer write, and each part is then committed.
MARKS = {'mkdir': os.mkdir, 'rmdir': os.rmdir, 'unlink': os.unlink, 'symlink': lambda path: os.symlink('f', path), 'mknod': os.mkfifo,
         'create': lambda path: os.close(os.open(path, O_WRONLY | O_CREAT | O_EXCL))}


class Skip(Exception):
    """The step makes no sense in this state, or the rules do not define its result."""


def require(condition):
    if not condition:
        raise Skip


def mark(how, path):
    MARKS[how](path)


def lock_and_unlock(fd):
    calls.lock(fd, 'flock')
    calls.unlock(fd, 'flock')


def size_of(file):
    return os.stat(file).st_size


def new_lock(path, kind):
    fd = os.open(path, O_RDWR)
    calls.lock(fd, kind)
    return fd


class Steps:
    """Each public method is a step of one process. It raises Skip, or makes a real call and the same call of the model."""

    def __init__(self, play, who, in_child, may_wait):
        self.play, self.who, self.in_child, self.may_wait = play, who, in_child, may_wait
        self.world = play.worlds[0]

    def _real(self, function, *arguments):
        process = self.play.process(self.who)
        return calls.outcome(process.in_child if self.in_child else process, function, *arguments)

    def _judge(self, result, method, *arguments, late=False):
        self.play.judge(result, method, (self.who, *arguments), late)

    def _path(self, name):
        return f'{self.play.hosts[self.who[0]]}/files/{name}'

    def _descriptor(self, slot, removed_too=False):
        descriptor = self.world.descriptors.get((self.who, slot))
        require(descriptor and not self.world.files[descriptor.file].undefined)
        require(removed_too or descriptor.file in self.world.names.values())
        return descriptor

    def _fd(self, slot):
        return self.play.fds[self.who, slot]

    def _file(self, name):
        """A name that only another host has so far is taken, but cannot be used."""
        require(name in self.world.names)
        creator = self.world.files[self.world.names[name]].creator
        require(not creator or creator[0] == self.who[0])
        return self.world.names[name]

    def _meets(self, file):
        """A call that meets another process's writes may wait for a second, so only a few steps do that."""
        for world in self.play.worlds:
            others = world.foreign(self.who, file)
            require(not others or self.may_wait or world.files[file].creator)

    def _changes(self, file):
        for world in self.play.worlds:
            require('overlap' not in WITHOUT or all(each.host() == self.who[0] for each in world.buffers if each.file == file))

    def _looks(self, descriptor):
        if not descriptor.writable():
            self._meets(descriptor.file)

    def _removable(self, name):
        require(self.world.files[self._file(name)].creator in (None, self.who))
        self._meets(self._file(name))

    def open(self, slot, name, flags):
        require((self.who, slot) not in self.world.descriptors)
        path = self._path(name)
        if name not in self.world.names:
            require(flags & O_ACCMODE != O_RDONLY)
            path = self._path(OPTIONS.token + name)
        elif flags & O_TRUNC:
            require(self.may_wait or not self.world.foreign(self.who, self._file(name)))
            self._changes(self._file(name))
        else:
            self._meets(self._file(name))
        result = self.play.fds[self.who, slot] = self._real(os.open, path, flags | O_CREAT * (name not in self.world.names), 0o644)
        self._judge(result if isinstance(result, str) else None, World.open, slot, name, flags)

    def close(self, slot):
        require((self.who, slot) in self.world.descriptors)
        self._judge(self._real(os.close, self._fd(slot)), World.close, slot, late=self._has_empty_buffer())

    def _has_empty_buffer(self):
        """A close does not wait for the commit if nothing was written and a child has shared the descriptor."""
        return any(self.who in buffer.writers and not buffer.has_data() for buffer in self.world.buffers)

    def write(self, slot, tag, length, offset):
        descriptor = self._descriptor(slot)
        require(descriptor.writable() and not (descriptor.flags & (O_APPEND | O_SYNC) and length > UNSPLIT_BYTES))
        self._changes(descriptor.file)
        data = calls.pattern(tag, length)
        self._judge(self._real(os.pwrite, self._fd(slot), data, offset), World.write, slot, data, offset)

    def ftruncate(self, slot, size):
        require(self._descriptor(slot).writable())
        self._changes(self._descriptor(slot).file)
        self._judge(self._real(os.ftruncate, self._fd(slot), size), World.ftruncate, slot, size)

    def truncate(self, name, size):
        self._meets(self._file(name))
        self._changes(self._file(name))
        self._judge(self._real(os.truncate, self._path(name), size), World.truncate, name, size)

    def fchmod(self, slot, mode):
        self._meets(self._descriptor(slot).file)
        self._judge(self._real(os.fchmod, self._fd(slot), int(mode, 8)), World.fchmod, slot, int(mode, 8))

    def fsync(self, slot):
        self._descriptor(slot)
        self._judge(self._real(os.fsync, self._fd(slot)), World.fsync, slot)

    def pread(self, slot, length, offset):
        descriptor = self._descriptor(slot, removed_too=True)
        require(descriptor.readable())
        self._looks(descriptor)
        self._judge(self._real(os.pread, self._fd(slot), length, offset), World.pread, slot, length, offset)

    def read_on(self, slot, length):
        self.pread(slot, length, self._descriptor(slot, removed_too=True).position or 0)

    def sendfile(self, slot, length, offset):
        """The copy of an old version can end early while another descriptor on the host empties the file."""
        descriptor = self._descriptor(slot)
        require(descriptor.readable())
        require(descriptor.writable() or not any(world.foreign(self.who, descriptor.file) for world in self.play.worlds))
        self._judge(self._real(sendfile_once, self._fd(slot), length, offset), World.sendfile, slot, length, offset)

    def fstat(self, slot):
        self._looks(self._descriptor(slot, removed_too=True))
        self._judge(self._real(size_of, self._fd(slot)), World.fstat, slot)

    def stat(self, name):
        self._meets(self._file(name))
        self._judge(self._real(size_of, self._path(name)), World.stat, name)

    def cat(self, name):
        self._meets(self._file(name))
        self._judge(self._real(calls.get, self._path(name)), World.cat, name)

    def overwrite(self, name, tag, length):
        self.open('spare', name, Flags(O_WRONLY | O_TRUNC))
        with contextlib.suppress(Skip):
            self._next().write('spare', tag, length, 0)
        self._next().close('spare')

    def _next(self):
        return Steps(self.play, self.who, False, self.may_wait)

    def rename(self, name, target):
        self._meets(self._file(name))
        if target in self.world.names:
            require(self._file(target) != self._file(name))
            self._removable(target)
        self._judge(self._real(os.rename, self._path(name), self._path(target)), World.rename, name, target)

    def link(self, name, target):
        self._meets(self._file(name))
        require(target not in self.world.names)
        self._judge(self._real(os.link, self._path(name), self._path(target)), World.link, name, target)

    def unlink(self, name):
        self._removable(name)
        self._judge(self._real(os.unlink, self._path(name)), World.unlink, name)

    def mark(self, how):
        """Makes a name come or go in another directory."""
        name = str(len(self.play.trace))
        if how in ('rmdir', 'unlink'):
            mark('mkdir' if how == 'rmdir' else 'symlink', f'{self.play.observer}/marks/{name}')
            calls.catch_up(*self.play.hosts)
        result = self._real(mark, how, f'{self.play.hosts[self.who[0]]}/marks/{name}')
        self._judge(result, World.announce)

    def lock(self, kind):
        require(not self.world.holder)
        self.play.lock = self._real(new_lock, f'{self.play.hosts[self.who[0]]}/lock', kind), kind
        self._judge(self.play.lock[0] if isinstance(self.play.lock[0], str) else None, World.lock)

    def unlock(self, by):
        require(self.world.holder == self.who)
        result = self._real(calls.unlock, *self.play.lock) if by == 'call' else self._real(os.close, self.play.lock[0])
        self._pass_lock()
        self._judge(result, World.unlock)
        if by == 'call':
            self._judge(self._real(os.close, self.play.lock[0]), lambda world, who: None)

    def _pass_lock(self):
        if self.world.holder == self.who:
            self.play.process('next holder')(calls.pass_lock, f'{self.play.observer}/lock', self.play.lock[1])

    def lock_and_unlock(self, slot):
        self._meets(self._descriptor(slot).file)
        self._judge(self._real(lock_and_unlock, self._fd(slot)), World.lock_and_unlock, slot)

    def exit(self):
        require(self.who in self.play.processes)
        self.play.processes.pop(self.who).exit()
        self._pass_lock()
        self._judge(None, World.exit, late=self._has_empty_buffer())

    def kill(self):
        require(self.who in self.play.processes)
        for world in self.play.worlds:
            for buffer in world.buffers:
                if self.who in buffer.writers:
                    require(buffer.writers == {self.who} and world.files[buffer.file].creator in (None, self.who))
                    require(not world.files[buffer.file].creator or all(each.process == self.who for each in world.opened(buffer.file)))
        self.play.processes.pop(self.who).kill()
        self._pass_lock()
        self._judge(None, World.kill, late=True)
        for host in self.play.hosts:  # The removal of a new file may follow the death of its creator.
            if not comes_true(lambda: set(os.listdir(f'{host}/files')) <= set(self.play.worlds[0].names), LATE_S):
                raise Failure('the new file of the killed writer stays')


def sendfile_once(fd, length, offset):
    """Does not ask beyond the end, which would be a second read."""
    with open(os.memfd_create('sink'), 'rb') as sink:
        return os.pread(sink.fileno(), os.sendfile(sink.fileno(), fd, offset, length), 0)


class Play:
    """One sequence: its directory, its processes, and the worlds that agree with everything seen so far."""

    def __init__(self):
        self.observer = tempfile.mkdtemp(dir=OPTIONS.observer)
        self.hosts = [f'{host}/{os.path.basename(self.observer)}' for host in OPTIONS.hosts]
        os.mkdir(f'{self.observer}/files')
        os.mkdir(f'{self.observer}/marks')
        calls.put(f'{self.observer}/lock', b'')
        calls.catch_up(*OPTIONS.hosts)
        self.worlds, self.processes, self.fds, self.lock, self.trace = [World(OPTIONS.forgets)], {}, {}, None, []
        self.files, self.stamps, self.directory_time = {}, {}, None

    def process(self, who):
        if who not in self.processes:
            self.processes[who] = Process()
        return self.processes[who]

    def listing(self):
        return ''.join(f'    {line}\n' for line in self.trace)

    def step(self, who, in_child, may_wait, kind, *arguments):
        length = len(self.trace)
        self.trace.append(f'{"ab"[who[0]]}{who[1]}{" in a child" * in_child}: {kind}{brief(arguments)}')
        try:
            getattr(Steps(self, who, in_child, may_wait), kind)(*arguments)
        except Skip:
            del self.trace[length:]
        except Failure as failure:
            raise Failure(f'{self.listing()}    {failure}') from None

    def observe(self):
        calls.catch_up(self.observer)
        self.files = calls.regular_files(f'{self.observer}/files')
        return {name: (content, oct(status.st_mode & 0o777), status.st_nlink) for name, (status, content) in self.files.items()}

    def judge(self, result, method, arguments, late):
        self.trace[-1] += f' = {brief(result)}'
        successors = [pair for world in self.worlds for pair in world.successors(method, *arguments)]
        is_error = result in ('ESTALE', 'EIO', 'EINVAL')
        possible = [world for world, expected in successors if expected == result or (expected is ERROR and is_error)]
        if not possible:
            raise Failure('the rules allow ' + ' or '.join(sorted({brief(expected) for _, expected in successors})))

        if len({len(world.buffers) + sum(file.commits for file in world.files) for world in possible}) > 1:
            # No call waits for the commit of the writes that precede a truncation, and neither does `sync DIR`. A further
            # transaction of each host does, and this one commits no buffer.
            for host in self.hosts:
                os.utime(f'{host}/marks')

        def agrees():
            self.seen = calls.outcome(self.observe)
            return any(world.committed() == self.seen for world in possible)

        if not comes_true(agrees, LATE_S * late):
            allowed = '\n                 or '.join(sorted({brief(world.committed()) for world in possible}))
            raise Failure(f'another host sees {brief(self.seen)}\n    the rules allow {allowed}')
        self.worlds = []
        for world in possible:
            if world.committed() == self.seen and world not in self.worlds:
                self.worlds.append(world)
        self.check_files(counts_versions=method is not World.rename)
        if 'directory_time' not in WITHOUT:
            self.check_directory_time()
        calls.catch_up(*self.hosts)

    def check_files(self, counts_versions):
        """Rule 7, and the "one change" of rule 2. A rename over a file raises the version too."""
        stamps, directory = {}, f'{self.observer}/files'
        for name, (status, content) in self.files.items():
            file = self.worlds[0].names[name]
            stamp = status.st_ino, status.st_size, status.st_mtime_ns
            version = int(os.getxattr(f'{directory}/{name}', 'user.pact.version'))
            stamps[file] = content, stamp, version
            old_content, old_stamp, old_version = self.stamps.get(file, stamps[file])
            commits = max(world.files[file].commits for world in self.worlds)
            if status.st_size != len(content) or (content != old_content and stamp == old_stamp) or (stamp != old_stamp and not commits):
                raise Failure(f'with {commits} commits, the inode, size and mtime of {name} went from {old_stamp} to {stamp}')
            if counts_versions and version - old_version > commits:
                raise Failure(f'{name} got {version - old_version} new versions, and the rules allow {commits}')
        self.stamps = stamps

    def check_directory_time(self):
        now = set(self.files), os.stat(f'{self.observer}/files').st_mtime_ns
        if self.directory_time and now[0] != self.directory_time[0] and now[1] == self.directory_time[1]:
            raise Failure('the names changed, but not the mtime of their directory')
        self.directory_time = now


WEIGHTS = dict(open=16, close=6, write=18, ftruncate=3, truncate=1, fchmod=2, fsync=2, pread=7, read_on=9, sendfile=2, fstat=4, stat=2,
               cat=3, overwrite=6, rename=2, link=2, unlink=1, mark=3, lock=3, unlock=6, lock_and_unlock=2, exit=1, kill=1)
OF_CHILDREN = ('stat', 'cat', 'mark', 'rename', 'link', 'unlink')


def some_flags(chance):
    flags = chance.choice((O_RDONLY, O_WRONLY, O_RDWR, O_RDWR))
    for flag, share in (O_TRUNC, 0.4), (O_APPEND, 0.15), (O_SYNC, 0.05):
        flags |= flag if flags & O_ACCMODE != O_RDONLY and chance.random() < share else 0
    return Flags(flags)


def generate(chance):
    everybody = [(host, number) for host in range(len(OPTIONS.hosts)) for number in range(2)]
    processes, names = chance.sample(everybody, chance.randint(2, len(everybody))), NAMES[:chance.randint(1, 3)]
    scale = chance.choices((12, 9000, 200_000, 1_500_000), (10, 8, 2, 0.5))[0]
    kinds = some_kinds(chance, WEIGHTS, ('open', 'write', 'close'))
    waiting = chance.choices((0, 0.3), (7, 1))[0]
    values = dict(slot=lambda: chance.randrange(2), name=lambda: chance.choice(names), target=lambda: chance.choice(NAMES),
                  flags=lambda: some_flags(chance), tag=lambda: chance.randrange(10000), length=lambda: chance.randint(1, scale),
                  offset=lambda: chance.choice((0, chance.randrange(scale))), size=lambda: chance.choice((0, chance.randrange(scale))),
                  mode=lambda: chance.choice(('600', '640', '644')), how=lambda: chance.choice(list(MARKS)),
                  kind=lambda: chance.choice(('flock', 'fcntl')), by=lambda: chance.choice(('call', 'close')))

    def step(kind):
        """The names of a method's parameters say what to draw for them."""
        code = getattr(Steps, kind).__code__
        return (chance.choice(processes), kind in OF_CHILDREN and chance.random() < 0.25, chance.random() < waiting, kind,
                *(values[name]() for name in code.co_varnames[1:code.co_argcount]))

    drawn = ['overwrite'] * chance.randrange(4) + chance.choices(list(kinds), list(kinds.values()), k=chance.randint(30, 120))
    return [step(kind) for kind in drawn] + [(who, False, True, 'exit') for who in processes]


def play(steps):
    sequence = Play()
    try:
        for step in steps:
            sequence.step(*step)
    finally:
        Process.kill_all()
        calls.catch_up(sequence.observer)
        shutil.rmtree(sequence.observer, ignore_errors=True)


if __name__ == '__main__':
    parser = argparse.ArgumentParser()
    parser.add_argument('--forgets', action='store_true', help='a mount may drop an old version for lack of memory')
    parser.add_argument('--token', default='', help='a lifetime for the new files, such as {ephemeral}')
    parser.add_argument('count', type=int)
    parser.add_argument('observer')
    parser.add_argument('hosts', nargs='+')
    OPTIONS = parser.parse_args()
    os.umask(0o022)
    sys.exit(search(OPTIONS.count, generate, play))
