"""one_process.py COUNT TMPFS HERE THERE [INTERVAL_MS] - checks rule 1 of pactfs-semantics(7): a process sees one file.

Each of COUNT random sequences runs in a directory below TMPFS and in one below HERE. Every call must give the same
result. Afterwards THERE, the same directory on another mount, must show the same files. search.py has the options.

With the commit interval of HERE, each sequence pauses so that the timer's commit falls between or into its calls."""
import fcntl
import mmap
import os
import pickle
import shutil
import sys
import tempfile
import time
from os import O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_SYNC, O_TMPFILE, O_TRUNC, O_WRONLY

from calls import catch_up, get, link_descriptor, outcome, pattern, put, read_by_sendfile, regular_files
from process import Failure, Process, comes_true
from search import WITHOUT, Flags, brief, search, some_kinds

CLOSED = 1000  # No descriptor has this number.
LATE_S = 10


class Program:
    """Each public method is a step. Steps name descriptors and mappings by slot."""

    def __init__(self, directory):
        self.directory, self.fds, self.maps, self.begun = directory, {}, {}, time.monotonic()

    def _path(self, name):
        return f'{self.directory}/{name}'

    def _fd(self, slot):
        return self.fds.get(slot, CLOSED)

    def _keep(self, slot, fd):
        old, self.fds[slot] = self._fd(slot), fd
        if old != CLOSED:
            os.close(old)

    def _describe(self, status):
        names = [name for name in sorted(os.listdir(self.directory)) if os.stat(self._path(name)).st_ino == status.st_ino]
        return {'size': status.st_size, 'mode': oct(status.st_mode), 'links': status.st_nlink, 'names': names}

    def open(self, slot, name, flags):
        self._keep(slot, os.open(self.directory if flags & O_TMPFILE else self._path(name), flags, 0o644))

    def reopen(self, slot, other, flags):
        self._keep(slot, os.open(f'/proc/self/fd/{self._fd(other)}', flags))

    def dup(self, slot, other):
        self._keep(slot, os.dup(self._fd(other)))

    def close(self, slot):
        os.close(self.fds.pop(slot, CLOSED))

    def read(self, slot, length):
        return os.read(self._fd(slot), length)

    def pread(self, slot, length, offset):
        return os.pread(self._fd(slot), length, offset)

    def write(self, slot, tag, length):
        return os.write(self._fd(slot), pattern(tag, length))

    def pwrite(self, slot, tag, length, offset):
        return os.pwrite(self._fd(slot), pattern(tag, length), offset)

    def lseek(self, slot, offset, whence):
        return os.lseek(self._fd(slot), -(offset % 3) if whence == 'SEEK_END' else offset, getattr(os, whence))

    def ftruncate(self, slot, size):
        os.ftruncate(self._fd(slot), size)

    def truncate(self, name, size):
        os.truncate(self._path(name), size)

    def fallocate(self, slot, offset, length):
        os.posix_fallocate(self._fd(slot), offset, length)

    def fstat(self, slot):
        return self._describe(os.fstat(self._fd(slot)))

    def stat(self, name):
        return self._describe(os.stat(self._path(name)))

    def cat(self, name):
        return get(self._path(name))

    def fsync(self, slot):
        os.fsync(self._fd(slot))

    def rename(self, name, target):
        os.rename(self._path(name), self._path(target))

    def link(self, name, target):
        os.link(self._path(name), self._path(target))

    def linkat(self, slot, name):
        link_descriptor(self._fd(slot), self._path(name))

    def unlink(self, name):
        os.unlink(self._path(name))

    def chmod(self, name, mode):
        os.chmod(self._path(name), int(mode, 8))

    def fchmod(self, slot, mode):
        os.fchmod(self._fd(slot), int(mode, 8))

    def futimens(self, slot, tag):
        os.utime(self._fd(slot), (tag, tag))
        return os.fstat(self._fd(slot)).st_mtime_ns

    def flock(self, slot, how, waits=False):
        fcntl.flock(self._fd(slot), getattr(fcntl, how) | (0 if waits else fcntl.LOCK_NB))

    def sendfile_out(self, slot, length, offset):
        return read_by_sendfile(self._fd(slot), length, offset)

    def _two_files(self, slot, other):
        """A copy within one file has no defined result if the ranges overlap."""
        return not os.path.sameopenfile(self._fd(slot), self._fd(other))

    def sendfile(self, slot, other, length, offset):
        return self._two_files(slot, other) and os.sendfile(self._fd(slot), self._fd(other), offset, length)

    def copy_file_range(self, slot, other, length, offset, size):
        """A call may copy less than it was asked for."""
        if not self._two_files(slot, other) and abs(offset - size) < length:
            return None
        done = 0
        while done < length and (more := os.copy_file_range(self._fd(other), self._fd(slot), length - done, offset + done, size + done)):
            done += more
        return done

    def mmap(self, slot, access):
        self.munmap(slot)
        size = os.fstat(self._fd(slot)).st_size
        if size:
            self.maps[slot] = mmap.mmap(self._fd(slot), size, access=getattr(mmap, access)), access
        return self.load(slot, size, 0)

    def mmap_private(self, slot):
        size = os.fstat(self._fd(slot)).st_size
        if not size:
            return b''
        with mmap.mmap(self._fd(slot), size, access=mmap.ACCESS_COPY) as mapping:
            return mapping[:]

    def munmap(self, slot):
        if slot in self.maps:
            self.maps.pop(slot)[0].close()

    def _mapped(self, slot, length, offset):
        """Returns the part of the range that can be touched without SIGBUS."""
        mapping = self.maps[slot][0]
        end = min(offset + length, len(mapping), mapping.size())
        return mapping, slice(min(offset, end), end)

    def load(self, slot, length, offset):
        if slot not in self.maps:
            return None
        mapping, part = self._mapped(slot, length, offset)
        return mapping[part]

    def store(self, slot, tag, length, offset):
        if slot in self.maps and self.maps[slot][1] == 'ACCESS_WRITE':
            mapping, part = self._mapped(slot, length, offset)
            mapping[part] = pattern(tag, part.stop - part.start)
            mapping.flush()

    def overwrite(self, name, tag, length):
        return put(self._path(name), pattern(tag, length))

    def patch(self, name, tag, length):
        return put(self._path(name), pattern(tag, length), 0)

    def append(self, name, tag, length):
        return put(self._path(name), pattern(tag, length), O_APPEND)

    def child(self, kind, *arguments):
        answer, sink = os.pipe()
        pid = os.fork()
        if pid == 0:
            try:
                with open(sink, 'wb') as file:
                    pickle.dump(outcome(getattr(self, kind), *arguments), file)
            finally:
                os._exit(0)
        os.close(sink)
        with open(answer, 'rb') as file:
            result = pickle.load(file)
        os.waitpid(pid, 0)
        return result

    def stranger_stats(self, name):
        """An unrelated process sees another size, which the kernel must not apply to this process."""
        if not self.directory.startswith(TMPFS):
            put(f'{TMPFS}/path', self._path(name).encode())
            get(f'{TMPFS}/done')

    def pause(self, percent):
        """Sleeps until about the time at which the commit interval ends for the first writes."""
        if not self.directory.startswith(TMPFS):
            time.sleep(max(0, self.begun + INTERVAL_S * percent / 100 - time.monotonic()))

    def close_all(self):
        for slot in list(self.maps):
            self.munmap(slot)
        return [outcome(self.close, slot) for slot in sorted(self.fds)]


WEIGHTS = dict(open=14, reopen=1, dup=2, close=5, read=6, pread=6, write=12, pwrite=6, lseek=4, ftruncate=4, truncate=2, fallocate=1,
               fstat=4, stat=3, cat=4, fsync=2, rename=2, link=2, linkat=2, unlink=1, chmod=1, fchmod=1, futimens=1, flock=3,
               sendfile_out=2, sendfile=1, copy_file_range=2, mmap=3, mmap_private=1, munmap=1, load=3, store=3, overwrite=1,
               patch=1, append=1, child=5, stranger_stats=6)
OF_CHILDREN = ('read', 'pread', 'write', 'pwrite', 'ftruncate', 'truncate', 'fstat', 'stat', 'cat', 'overwrite', 'patch', 'append')


def some_flags(chance, creates):
    flags = chance.choice((O_RDONLY, O_WRONLY, O_RDWR, O_RDWR, O_RDWR))
    if creates and flags != O_RDONLY and chance.random() < 0.07 and 'tmpfile' not in WITHOUT:
        flags |= O_TMPFILE
    elif creates and chance.random() < 0.8:
        flags |= O_CREAT | (O_EXCL if chance.random() < 0.1 else 0)
    for flag, share in (O_TRUNC, 0.35), (O_APPEND, 0.2), (O_SYNC, 0.07):
        flags |= flag if chance.random() < share else 0
    return Flags(flags)


def generate(chance):
    names, slots = 'fgh'[:chance.randint(1, 3)], chance.randint(2, 4)
    scale = chance.choices((12, 9000, 200_000, 1_500_000), (10, 8, 2, 0.3))[0]
    kinds = some_kinds(chance, WEIGHTS, ('open', 'write'))
    values = dict(slot=lambda: chance.randrange(slots), other=lambda: chance.randrange(slots), name=lambda: chance.choice(names),
                  target=lambda: chance.choice('fgh'), tag=lambda: chance.randrange(1, 10000), length=lambda: chance.randint(1, scale),
                  offset=lambda: chance.choice((0, chance.randrange(scale))), size=lambda: chance.choice((0, chance.randrange(scale))),
                  whence=lambda: chance.choice(('SEEK_SET', 'SEEK_CUR', 'SEEK_END')), mode=lambda: chance.choice(('600', '644', '755')),
                  how=lambda: chance.choice(('LOCK_SH', 'LOCK_EX', 'LOCK_UN')),
                  access=lambda: chance.choice(('ACCESS_READ', 'ACCESS_WRITE', 'ACCESS_WRITE')))

    def step(kind):
        """The names of a method's parameters say what to draw for them."""
        if kind == 'child':
            return ('child', *step(chance.choice(OF_CHILDREN)))
        code = getattr(Program, kind).__code__
        parameters = [name for name in code.co_varnames[1:code.co_argcount] if name != 'waits']
        return (kind, *(some_flags(chance, kind == 'open') if name == 'flags' else values[name]() for name in parameters))

    steps = [step('overwrite') for _ in range(chance.randrange(3))]
    steps += [('open', slot, *step('open')[2:]) for slot in range(slots)]
    steps += [step(kind) for kind in chance.choices(list(kinds), list(kinds.values()), k=chance.randint(5, 50))]
    if INTERVAL_S:
        steps.insert(chance.randrange(len(steps) // 3, len(steps)), ('pause', chance.randint(98, 115)))
    return steps


def run(directory, steps, expected=None):
    """Returns the results, up to the first that is not as expected."""
    program, results = Program(directory), []
    for index, (kind, *arguments) in enumerate(steps):
        # The kernel tells a FUSE mount of a close only after close(2) has returned, so a free lock may need a moment.
        if kind == 'flock' and expected and expected[index] is None:
            arguments.append(True)
        results.append(outcome(getattr(program, kind), *arguments))
        if expected and results[-1] != expected[index]:
            break
    return results


def tree(directory, with_times=False):
    return {name: (content, status.st_size, oct(status.st_mode), status.st_nlink, *[status.st_mtime_ns] * with_times)
            for name, (status, content) in regular_files(directory).items()}


def listing(steps, results):
    return ''.join(f'    {kind}{brief(arguments)} = {brief(result)}\n' for (kind, *arguments), result in zip(steps, results))


def stat_on_request():
    while True:
        outcome(os.stat, get(f'{TMPFS}/path'))
        put(f'{TMPFS}/done', b'')


def compare(steps, local, here, there):
    expected = run(local, steps)
    if any(step[0] == 'stranger_stats' for step in steps):
        Process().begin(stat_on_request)
    try:
        results = Process()(run, here, steps, expected)
    except Failure as failure:
        raise Failure(f'{listing(steps, expected)}    These are the results of tmpfs. On the mount, {failure}.') from None
    if results != expected:
        raise Failure(f'{listing(steps, results)}    tmpfs gives {brief(expected[len(results) - 1])}')

    def arrived():
        catch_up(THERE)
        return outcome(tree, there) == tree(local) and outcome(tree, there, True) == outcome(tree, here, True)

    # pactfs-semantics(7) lets a commit follow the close if a child or a mapping has shared the descriptor.
    if not comes_true(arrived, LATE_S if any(step[0] in ('child', 'mmap', 'mmap_private') for step in steps) else 0):
        raise Failure(f'{listing(steps, results)}    tmpfs has       {brief(tree(local))}\n'
                      f'    this mount has  {brief(outcome(tree, here, True))}\n    other mount has {brief(outcome(tree, there, True))}')


def play(steps):
    here = tempfile.mkdtemp(dir=HERE)
    local, there = (f'{top}/{os.path.basename(here)}' for top in (TMPFS, THERE))
    os.mkdir(local)
    try:
        compare(steps + [('close_all',)], local, here, there)
    finally:
        Process.kill_all()
        shutil.rmtree(local)
        shutil.rmtree(here, ignore_errors=True)


if __name__ == '__main__':
    TMPFS, HERE, THERE = sys.argv[2:5]
    INTERVAL_S = int(sys.argv[5]) / 1000 if sys.argv[5:] else 0
    TMPFS = tempfile.mkdtemp(dir=TMPFS)
    for fifo in 'path', 'done':
        os.mkfifo(f'{TMPFS}/{fifo}')
    sys.exit(search(int(sys.argv[1]), generate, play))
