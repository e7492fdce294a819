"""mapped_stores.py HERE THERE [CASE...] - the cases of mapped_stores.sh. Without a name, all ordinary cases run.

Nothing here opens a mapped file again on HERE, because that open would make the kernel write the stores back."""
import ctypes
import fcntl
import mmap
import os
import signal
import subprocess
import sys
import tempfile
import threading
from os import O_RDONLY, O_RDWR

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
from cases import expect, wait_until
from process import Failure, Process

PAGE = mmap.PAGESIZE
LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_void_p
LIBC.mmap.argtypes = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long
MOUNT, OTHER = sys.argv[1:3]
VIEWS = []  # The mappings of a process.

# --- what a process does ---


def map_file(fd, protection=mmap.PROT_READ | mmap.PROT_WRITE):
    """Unlike Python's mmap, this keeps no descriptor."""
    size = os.fstat(fd).st_size
    VIEWS.append((ctypes.c_char * size).from_address(LIBC.mmap(None, size, protection, mmap.MAP_SHARED, fd, 0)))


def store(offset, data):
    VIEWS[0][offset:offset + len(data)] = data


def load(offset, length):
    return VIEWS[0][offset:offset + length]


def count_cached_pages():
    states = (ctypes.c_ubyte * (len(VIEWS[0]) // PAGE))()
    LIBC.mincore(VIEWS[0], ctypes.c_size_t(len(VIEWS[0])), states)
    return sum(state & 1 for state in states)


def punch(fd, offset, length):
    return LIBC.fallocate(fd, 3, ctypes.c_long(offset), ctypes.c_long(length))


def take_turn(directory):
    os.mkdir(f'{directory}/{{seq}}{{owner={os.getpid()}}}-entry')
    entry, = (name for name in os.listdir(directory) if name.endswith('-entry'))
    fd = os.open(f'{directory}/{entry}/.pact/turn', O_RDONLY)
    fcntl.flock(fd, fcntl.LOCK_EX)
    return fd


class Scene:
    """A new directory, which has the file `data` full of dots, and the file `lock`."""

    def __init__(self, size=PAGE):
        self.here = tempfile.mkdtemp(dir=MOUNT)
        self.there = f'{OTHER}/{os.path.basename(self.here)}'
        calls.put(f'{self.here}/data', b'.' * size)
        calls.put(f'{self.here}/lock', b'')
        calls.catch_up(OTHER)

    def mapper(self, name='data', parent=None):
        process = Process(parent)
        fd = process(os.open, f'{self.here}/{name}', O_RDWR)
        process(map_file, fd)
        return process, fd

    def locked(self, process, kind='flock'):
        fd = process(os.open, f'{self.here}/lock', O_RDWR)
        process(calls.lock, fd, kind)
        return fd

    def write_there(self, offset, data):
        fd = os.open(f'{self.there}/data', O_RDWR)
        os.pwrite(fd, data, offset)
        os.close(fd)
        calls.catch_up(MOUNT)

    def expect_there(self, beginning, name='data'):
        calls.catch_up(OTHER)
        expect('the other host', calls.get(f'{self.there}/{name}')[:len(beginning)], beginning)

    def store_and_unlock(self, storer, holder, name='data'):
        lock = self.locked(holder)
        storer(store, 0, b'new')
        holder(calls.unlock, lock, 'flock')
        self.expect_there(b'new.', name)

# --- what commits the stores ---


def own_lock():
    for kind, call in ('flock', fcntl.flock), ('fcntl', fcntl.lockf):
        for how in fcntl.LOCK_UN, fcntl.LOCK_SH:
            scene = Scene()
            process, fd = scene.mapper()
            process(calls.lock, fd, kind)
            process(store, 0, b'new')
            process(call, fd, how)
            scene.expect_there(b'new.')


def other_lock():
    for kind in 'flock', 'fcntl':
        for end in 'unlock', 'close', 'exit', 'kill':
            scene = Scene()
            process, fd = scene.mapper()
            process(os.close, fd)
            lock = scene.locked(process, kind)
            process(store, 0, b'new')
            if end == 'unlock':
                process(calls.unlock, lock, kind)
            elif end == 'close':
                process(os.close, lock)
            else:
                getattr(process, end)()
            calls.pass_lock(f'{scene.there}/lock', kind)
            expect(f'the next holder of {kind} after {end}', calls.get(f'{scene.there}/data')[:4], b'new.')


def names():
    for call, *names in ((os.rmdir, 'held'), (os.mkdir, 'done'), (os.unlink, 'lock'), (os.rename, 'lock', 'free'),
                         (os.link, 'data', 'link'), (os.rename, 'data', 'result')):
        scene = Scene()
        os.mkdir(f'{scene.here}/held')
        process, _ = scene.mapper()
        process(store, 0, b'new')
        process(call, *(f'{scene.here}/{name}' for name in names))
        scene.expect_there(b'new.', 'result' if 'result' in names else 'data')


def unnamed_file():
    scene, process = Scene(), Process()
    fd = process(os.open, scene.here, O_RDWR | os.O_TMPFILE)
    process(os.write, fd, b'....')
    process(map_file, fd)
    process(store, 0, b'new')
    process(calls.link_descriptor, fd, f'{scene.here}/result')
    scene.expect_there(b'new.', 'result')


def turn():
    for closes in False, True:
        scene = Scene()
        process, _ = scene.mapper()
        fd = process(take_turn, scene.here)
        calls.catch_up(OTHER)
        process(store, 0, b'new')
        process(*((os.close, fd) if closes else (calls.unlock, fd, 'flock')))
        wait_until('the entry goes', lambda: len(os.listdir(scene.there)) == 2)
        scene.expect_there(b'new.')


def transaction():
    scene = Scene()
    process, _ = scene.mapper()
    fd = process(os.open, f'{scene.here}/.pact/txn', O_RDWR)
    process(os.write, fd, b'rm lock\n')
    process(store, 0, b'new')
    expect('the result', process(os.read, fd, 100)[:6], b'1 done')
    scene.expect_there(b'new.')

# --- whose stores ---


def relatives():
    scene = Scene()
    parent = Process()
    scene.store_and_unlock(scene.mapper(parent=parent)[0], parent)
    scene = Scene()
    parent, _ = scene.mapper()
    scene.store_and_unlock(parent, Process(parent))


def daemon():
    scene = Scene()
    opener, _ = scene.mapper()
    child = Process(opener)
    opener.exit()
    scene.store_and_unlock(child, child)


def stranger_under_lock_of_file():
    scene = Scene()
    holder = Process()
    fd = holder(os.open, f'{scene.here}/data', O_RDONLY)
    storer, _ = scene.mapper()
    holder(calls.lock, fd, 'flock')
    storer(store, 0, b'new')
    holder(calls.unlock, fd, 'flock')
    scene.expect_there(b'new.')


def page_of_reader():
    scene = Scene()
    reader = Process()
    reader(map_file, reader(os.open, f'{scene.here}/data', O_RDONLY), mmap.PROT_READ)
    process, _ = scene.mapper()
    reader(load, 0, 1)
    scene.store_and_unlock(process, process)


def name_like_an_index():
    for name in 'data-shm', 'data-lock':
        scene = Scene()
        os.rename(f'{scene.here}/data', f'{scene.here}/{name}')
        process, _ = scene.mapper(name)
        scene.store_and_unlock(process, process, name)


def hard_link():
    scene = Scene()
    os.mkdir(f'{scene.here}/sub')
    os.link(f'{scene.here}/data', f'{scene.here}/sub/link')
    process, _ = scene.mapper('sub/link')
    scene.store_and_unlock(process, process)
    os.unlink(f'{scene.here}/sub/link')
    os.rmdir(f'{scene.here}/sub')
    process(store, 0, b'two')
    process(os.unlink, f'{scene.here}/lock')
    scene.expect_there(b'two.')


def renamed_by_other_host():
    """The kernel has locked the directory during the rmdir, and has not looked the new name up."""
    scene = Scene()
    os.mkdir(f'{scene.here}/held')
    process, _ = scene.mapper()
    process(store, 0, b'new')
    os.rename(f'{scene.there}/data', f'{scene.there}/moved')
    calls.catch_up(MOUNT)
    process(os.rmdir, f'{scene.here}/held')
    scene.expect_there(b'new.', 'moved')

# --- which bytes ---


def neighbours(meanwhile=lambda process, fd: None):
    scene = Scene()
    process, fd = scene.mapper()
    lock = scene.locked(process)
    process(store, 0, b'a.a')
    meanwhile(process, fd)
    scene.write_there(1, b'b')
    process(calls.unlock, lock, 'flock')
    scene.expect_there(b'aba.')
    expect('the mapping', process(load, 0, 4), b'aba.')


def neighbours_in_buffer():
    """A close puts the stores into the buffer, before the other host writes between them."""
    neighbours(lambda process, fd: process(os.close, process(os.dup, fd)))


def many_neighbours_in_buffer():
    """One commit has fewer edits than these stores have runs."""
    scene = Scene()
    process, fd = scene.mapper()
    process(store, 0, b'a.' * (PAGE // 2))
    process(os.close, process(os.dup, fd))
    scene.write_there(1, b'b')
    process(os.fsync, fd)
    scene.expect_there(b'aba.a.')


def store_every_other_byte(fd, first, rounds):
    for value in range(rounds):
        VIEWS[0][first::2] = bytes([value]) * (len(VIEWS[0]) // 2)
        os.fsync(fd)


def many_neighbours_at_once():
    """Each host's commit is under way when the other's arrives."""
    scene = Scene()
    processes = []
    for directory in scene.here, scene.there:
        process = Process()
        processes.append((process, process(os.open, f'{directory}/data', O_RDWR)))
        process(map_file, processes[-1][1])
    for rounds in range(1, 9):
        for first, (process, fd) in enumerate(processes):
            process.begin(store_every_other_byte, fd, first, rounds)
        for process, _ in processes:
            process.result()
        scene.expect_there(bytes([rounds - 1]) * PAGE)


def write_until(path, offset, end_path):
    fd = os.open(path, O_RDWR)
    while not os.path.exists(end_path):
        os.pwrite(fd, b'b', offset)
        os.fsync(fd)


def many_neighbours_beside_writers():
    """Other commits keep coming first, so the stores go in parts."""
    scene, content = Scene(8 * PAGE), bytearray(b'a.' * (4 * PAGE))
    process, fd = scene.mapper()
    process(store, 0, bytes(content))
    writers = [Process() for _ in range(3)]
    for number, writer in enumerate(writers):
        content[2 * number * PAGE + 1] = ord('b')
        writer.begin(write_until, f'{scene.there}/data', 2 * number * PAGE + 1, f'{scene.there}/end')
    wait_until('the others write', lambda: calls.get(f'{scene.there}/data').count(b'b') == len(writers))
    process(os.fsync, fd)
    calls.put(f'{scene.there}/end', b'')
    for writer in writers:
        writer.result()
    scene.expect_there(bytes(content))


def neighbours_after_truncation():
    scene = Scene(100)
    process, fd = scene.mapper()
    process(load, 0, 1)
    process(os.ftruncate, fd, 100)
    process(store, 0, b'a')
    scene.write_there(1, b'b')
    process(os.fsync, fd)
    scene.expect_there(b'ab.')


def old_value():
    for changes in ([(os.pwrite, b'xx', 8)], [(punch, 8, 2)], [(os.ftruncate, 8), (os.ftruncate, PAGE)]):
        scene = Scene()
        process, fd = scene.mapper()
        process(store, 0, b'a')
        for call, *arguments in changes:
            process(call, fd, *arguments)
        process(store, 8, b'..')
        process(os.fsync, fd)
        scene.expect_there(b'a.........')

# --- whom it must not harm ---


def one_commit():
    scene = Scene(calls.LARGEST_FILE)
    process, _ = scene.mapper()
    lock = scene.locked(process)
    before = int(os.getxattr(f'{scene.there}/data', 'user.pact.version'))
    content = b'1.......' * (calls.LARGEST_FILE // 8)
    process(store, 0, content)
    process(calls.unlock, lock, 'flock')
    scene.expect_there(content)
    expect('the commits', int(os.getxattr(f'{scene.there}/data', 'user.pact.version')) - before, 1)


def pages_stay():
    scene = Scene(64 * PAGE)
    process, _ = scene.mapper()
    lock = scene.locked(process)
    process(load, 0, 64 * PAGE)
    for data in b'.', b'1', b'2':
        process(calls.lock, lock, 'flock')
        process(store, 0, data)
        process(calls.unlock, lock, 'flock')
        wait_until('the commit has had its event', lambda: b'events_pending 0\n' in calls.get(f'{MOUNT}/.pact/session'))
        expect('the cached pages', process(count_cached_pages), 64)


def read_beside_unlocks(source, target, lock):
    def unlock_again_and_again():
        while not is_done.is_set():
            calls.lock(lock, 'flock')
            calls.unlock(lock, 'flock')
    is_done = threading.Event()
    thread = threading.Thread(target=unlock_again_and_again)
    thread.start()
    with open(source, 'rb', 0) as file, open(target, 'w+b') as copy:
        copy.truncate(os.fstat(file.fileno()).st_size)
        with mmap.mmap(copy.fileno(), 0) as view:
            done = 0
            while done < len(view):
                done += file.readinto(memoryview(view)[done:])
    is_done.set()
    thread.join()


def read_into_mapping():
    scene, process = Scene(2 << 20), Process()
    lock = scene.locked(process)
    for number in range(5):
        process(read_beside_unlocks, f'{scene.here}/data', f'{scene.here}/{number}', lock)
        scene.expect_there(b'.' * (2 << 20), str(number))


def lease_stays():
    """An open of the file would break the lease, and SIGIO would end the process."""
    scene = Scene()
    process, fd = scene.mapper()
    process(store, 0, b'new')
    wait_until('no event has the file open', lambda: calls.outcome(process, fcntl.fcntl, fd, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0)
    process(os.mkdir, f'{scene.here}/done')
    scene.expect_there(b'new.')
    expect('the lease', process(fcntl.fcntl, fd, fcntl.F_GETLEASE), fcntl.F_WRLCK)


def stranger_does_not_wait():
    """The mount gets the stores by an open of the file."""
    scene, in_open = Scene(), 0x20
    scene.mapper()[0](store, 0, b'new')
    stranger = Process()
    events = LIBC.inotify_init1(os.O_NONBLOCK)
    LIBC.inotify_add_watch(events, f'{scene.here}/data'.encode(), in_open)
    stranger(calls.unlock, scene.locked(stranger), 'flock')
    stranger(os.mkdir, f'{scene.here}/new')
    expect('the events', calls.outcome(os.read, events, 1000), 'EAGAIN')

# --- cases that need a certain mount ---


def await_request(process):
    wait_until('the call waits for the replica', lambda: b'request_wait_answer' in calls.get(f'/proc/{process.pid}/wchan') and
               b'in_flight 0\n' not in calls.get(f'{MOUNT}/.pact/session'))


def reload():
    neighbours(lambda *_: subprocess.run([os.environ['PACT_BIN'] + '/pactfs', '--reload', MOUNT], check=True))


def death():
    def kill_worker(*_):
        worker = int(os.environ['WORKER'])
        os.kill(worker, signal.SIGKILL)
        wait_until('the worker ends', lambda: not os.path.exists(f'/proc/{worker}'))
        calls.catch_up(MOUNT)
    neighbours(kill_worker)


def change_between_workers():
    """The next worker cannot tell the stores from the bytes that the other host has replaced."""
    scene, supervisor = Scene(), int(os.environ['SUPERVISOR'])
    process, fd = scene.mapper()
    process(store, 0, b'a.a')
    there = os.open(f'{scene.there}/data', O_RDWR)
    os.kill(supervisor, signal.SIGSTOP)
    try:
        os.kill(int(os.environ['WORKER']), signal.SIGKILL)
        os.pwrite(there, b'b', 1)
        os.close(there)
    finally:
        os.kill(supervisor, signal.SIGCONT)
    calls.catch_up(MOUNT)
    expect('the fsync fails', calls.outcome(process, os.fsync, fd) in ('EIO', 'ESTALE'), True)
    scene.expect_there(b'.b..')
    process.exit()
    process, _ = scene.mapper()
    scene.store_and_unlock(process, process)


def closed_mount_point():
    """An ordinary user's mount opens its files by their paths."""
    scene = Scene()
    process, _ = scene.mapper()
    lock = scene.locked(process)
    process(store, 0, b'new')
    os.chmod(os.path.dirname(MOUNT), 0)
    try:
        process(calls.unlock, lock, 'flock')
    finally:
        os.chmod(os.path.dirname(MOUNT), 0o755)
    scene.expect_there(b'new.')


def mapped_during_commit():
    """With commit=0, the truncation is a commit, which the stopped replica holds up."""
    scene, pactd = Scene(), int(os.environ['PACTD'])
    process, fd = scene.mapper()
    committer = Process(process)
    committer(os.fsync, fd)
    os.kill(pactd, signal.SIGSTOP)
    try:
        committer.begin(os.ftruncate, fd, PAGE)
        await_request(committer)
        process(load, 0, 1)
    finally:
        os.kill(pactd, signal.SIGCONT)
    committer.result()
    expect('the cached pages', process(count_cached_pages), 1)


def held_pages():
    """The kernel writes no page while a truncation is unanswered. With commit=0, that answer needs the replica."""
    scene, pactd = Scene(), int(os.environ['PACTD'])
    process, fd = scene.mapper()
    lock = scene.locked(process)
    truncator = Process(process)
    process(load, 0, 1)
    os.kill(pactd, signal.SIGSTOP)
    try:
        truncator.begin(os.ftruncate, fd, 2 * PAGE)
        await_request(truncator)
        process(store, 0, b'new')
        process.begin(calls.unlock, lock, 'flock')
        wait_until('the mount gives up', lambda: b'has not written a mapped file back' in calls.get(f'{MOUNT}.log'))
    finally:
        os.kill(pactd, signal.SIGCONT)
    expect('the unlock', calls.outcome(process.result), 'EIO')
    truncator.result()
    calls.pass_lock(f'{scene.there}/lock', 'flock')


ORDINARY = (own_lock, other_lock, names, unnamed_file, turn, transaction, relatives, daemon, stranger_under_lock_of_file, page_of_reader,
            name_like_an_index, hard_link, renamed_by_other_host, neighbours, neighbours_in_buffer, many_neighbours_in_buffer,
            many_neighbours_at_once, many_neighbours_beside_writers, neighbours_after_truncation, old_value,
            one_commit, pages_stay, read_into_mapping, lease_stays,
            stranger_does_not_wait)


def main():
    has_failed = False
    for case in [globals()[name] for name in sys.argv[3:]] or ORDINARY:
        if case.__name__ in os.environ.get('WITHOUT', '').split():
            continue
        try:
            case()
        except (Failure, OSError) as error:
            print(f'{case.__name__}: {error}')
            has_failed = True
        finally:
            Process.kill_all()
    sys.exit(has_failed)


main()
