"""Directed cases for rule 3: data comes before its announcement."""
import ctypes
import fcntl
import mmap
import os
import socket
import sqlite3
import struct
from os import O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TMPFILE, O_WRONLY

import calls
from cases import NEW, OLD, REWRITE, case, expect, wait_until
from process import Process

RENAME_NOREPLACE, AT_FDCWD = 1, -100


def create(path, flags=O_WRONLY):
    os.close(os.open(path, flags | O_CREAT | O_EXCL, 0o644))


def link_unnamed(path):
    fd = os.open(os.path.dirname(path), O_TMPFILE | O_WRONLY)
    try:
        calls.link_descriptor(fd, path)
    finally:
        os.close(fd)


def bind(path):
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)


def rename_unless_taken(source, target):
    if ctypes.CDLL(None, use_errno=True).renameat2(AT_FDCWD, source.encode(), AT_FDCWD, target.encode(), RENAME_NOREPLACE):
        raise OSError(ctypes.get_errno(), 'renameat2')


# The calls act in the directory n, which has two files and a directory.
NAME_CALLS = {
    'mkdir': (os.mkdir, 'new'), 'rmdir': (os.rmdir, 'directory'), 'unlink': (os.unlink, 'file'), 'rename': (os.rename, 'file', 'new'),
    'rename over a file': (os.rename, 'file', 'other'), 'rename of a directory': (os.rename, 'directory', 'new'),
    'RENAME_NOREPLACE': (rename_unless_taken, 'file', 'new'), 'link': (os.link, 'file', 'new'), 'symlink': (os.symlink, 'file', 'new'),
    'mkfifo': (os.mkfifo, 'new'), 'mknod': (os.mknod, 'new'), 'bind': (bind, 'new'), 'an O_EXCL file': (create, 'new'),
    'linkat of O_TMPFILE': (link_unnamed, 'new'), 'a {seq} file': (create, 'new-{seq}'), 'a {seq} directory': (os.mkdir, 'new-{seq}'),
    'an {ephemeral} file': (create, '{ephemeral}new'),
}
if 'tmpfile' in os.environ.get('LACKS', '').split():
    del NAME_CALLS['linkat of O_TMPFILE']


def plant_names(scene):
    scene.mkdir('n')
    scene.mkdir('n/directory')
    scene.plant('n/file')
    scene.plant('n/other')


def name_call(scene, how):
    function, *names = NAME_CALLS[how]
    return function, *(scene.here(f'n/{name}') for name in names)


def write_three_ways(scene, writer=None):
    """Leaves writes buffered in three files of another directory."""
    scene.mkdir('data')
    scene.plant('data/rewritten')
    scene.plant('data/patched')
    writer = writer or Process()
    for name, flags in ('new', REWRITE), ('rewritten', REWRITE), ('patched', O_WRONLY):
        scene.writing(f'data/{name}', NEW, flags, writer)
    return writer


def expect_three(scene):
    for name in 'new', 'rewritten', 'patched':
        scene.expect_committed(f'data/{name}', NEW)


@case(3, '{how} by {caller} follows the writes to other files', local=True, how=NAME_CALLS, caller=('the writer', 'a child'))
def names(scene, how, caller):
    plant_names(scene)
    writer = write_three_ways(scene)
    (writer if caller == 'the writer' else writer.in_child)(*name_call(scene, how))
    expect_three(scene)


@case(3, 'an announcement follows what a child wrote through an inherited descriptor', local=True)
def inherited(scene):
    scene.plant('f')
    parent, fd = scene.writing('f', None)
    parent.in_child(os.write, fd, NEW)
    parent(os.mkdir, scene.here('done'))
    scene.expect_committed('f', NEW)


@case(3, 'a new file that stays open does not appear before earlier writes', local=True)
def late_name(scene):
    writer = write_three_ways(scene)
    writer(os.fsync, scene.writing('done', process=writer)[1])
    expect_three(scene)


@case(3, 'an announcement follows the writes across a reconnect ({how})', how=('mkdir', 'rename', 'unlink'))
def reconnect(scene, how):
    scene.use('relayed')
    plant_names(scene)
    writer = write_three_ways(scene)
    scene.disconnect()
    writer(*name_call(scene, how))
    expect_three(scene)


@case(3, 'a bare truncation stays buffered at {how}', how=('mkdir', 'rename', 'unlink', 'an O_EXCL file', 'an unlock'))
def bare_truncation(scene, how):
    plant_names(scene)
    scene.plant('f')
    writer, fd = scene.writing('f', None)
    writer.in_child(*(calls.pass_lock, scene.here('n/file'), 'flock') if how == 'an unlock' else name_call(scene, how))
    scene.expect_committed('f', OLD)
    writer(os.write, fd, NEW)
    writer(os.close, fd)
    scene.expect_committed('f', NEW)


# --- locks ---

def set_lock(fd, kind, held):
    if kind == 'OFD':
        fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack('hhqqi4x', fcntl.F_WRLCK if held else fcntl.F_UNLCK, 0, 0, 0, 0))
    else:
        (calls.lock if held else calls.unlock)(fd, kind)


def share_lock(fd, kind):
    if kind == 'OFD':
        fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack('hhqqi4x', fcntl.F_RDLCK, 0, 0, 0, 0))
    else:
        (fcntl.flock if kind == 'flock' else fcntl.lockf)(fd, fcntl.LOCK_SH)


def read_under_lock(fd, kind, readers):
    share_lock(fd, kind)
    return [os.pread(reader, 100, 0) for reader in readers]


@case(3, 'the next holder sees the writes to other files after {kind} is released by {release}', local=True, kind=('flock', 'fcntl', 'OFD'),
      release=('an unlock', 'a close', 'exit', 'a change to a shared lock'))
def next_holder(scene, kind, release):
    """The next holder does not sync, and reads through descriptors that it has opened before."""
    scene.plant('lock', b'')
    holder, lock = scene.writing('lock', None, O_RDWR)
    holder(set_lock, lock, kind, True)
    write_three_ways(scene, holder)
    waiter = Process()
    readers = [waiter(os.open, scene.there(f'data/{name}'), O_RDONLY) for name in ('rewritten', 'patched')]
    waiter.begin(read_under_lock, waiter(os.open, scene.there('lock'), O_RDWR), kind, readers)
    if release == 'exit':
        holder.exit()
    else:
        holder(*{'an unlock': (set_lock, lock, kind, False), 'a close': (os.close, lock)}.get(release, (share_lock, lock, kind)))
    expect('what the next holder reads', waiter.result(), [NEW, NEW])
    expect_three(scene)


@case(3, 'a lock that flock(1) took for a shell is released after the writes of the shell, by {release}', local=True,
      release=('flock -u', 'a close'))
def shell_lock(scene, release):
    scene.plant('lock', b'')
    shell, lock = scene.writing('lock', None, O_RDWR)
    shell.in_child(calls.lock, lock, 'flock')
    write_three_ways(scene, shell)
    if release == 'a close':
        shell(os.close, lock)
    else:
        shell.in_child(calls.unlock, lock, 'flock')
    Process()(calls.pass_lock, scene.there('lock'), 'flock')
    expect_three(scene)


@case(3, 'the next holder finds a file empty that was emptied under its own {kind} lock', local=True, kind=('flock', 'fcntl'))
def drained(scene, kind):
    scene.plant('queue')
    holder, fd = scene.writing('queue', None, O_RDWR)
    holder(calls.lock, fd, kind)
    holder(os.ftruncate, fd, 0)
    holder(calls.unlock, fd, kind)
    scene.expect_committed('queue', b'')


def store(fd, data):
    with mmap.mmap(fd, len(data)) as mapping:
        mapping[:] = data


@case(3, 'an announcement follows the stores into a mapping that was removed', local=True, needs='shared_mappings')
def mapped(scene):
    scene.plant('f', bytes(len(NEW)))
    writer, fd = scene.writing('f', None, O_RDWR)
    writer(store, fd, NEW)
    writer(os.mkdir, scene.here('done'))
    scene.expect_committed('f', NEW)


def take_name(directory, kind):
    """Returns the call that releases the lock."""
    # The kernel answers a rename by itself if it has found one inode under both names, so each taker has its own name.
    path = f'{directory}/lock' + (f'-{os.getpid()}' if kind == 'rename' else '')
    take, release = {'mkdir': (os.mkdir, os.rmdir), 'O_EXCL': (create, os.unlink),
                     'link': (lambda to: os.link(f'{directory}/own', to), os.unlink),
                     'symlink': (lambda to: os.symlink('me', to), os.unlink),
                     'rename': (lambda to: os.rename(f'{directory}/own', to), lambda held: os.rename(held, f'{directory}/own'))}[kind]
    wait_until('the lock is free', lambda: calls.outcome(take, path) is None)
    return lambda: release(path)


def take_turn(directory, kind):
    """ZooKeeper's recipe: the holder is who has the entry with the lowest number."""
    prefix = f'{os.getpid()}-'
    os.mkdir(f'{directory}/queue/{prefix}{{seq}}')

    def first():
        return min(os.listdir(f'{directory}/queue'), key=lambda name: name[-10:])

    wait_until('the entry is the first', lambda: first().startswith(prefix))
    return lambda: os.rmdir(f'{directory}/queue/{first()}')


def take_lock(directory, kind):
    fd = os.open(f'{directory}/own', O_RDWR)
    set_lock(fd, kind, True)
    return lambda: os.close(fd)


def count(directory, kind, rewrites, steps):
    counter = os.open(f'{directory}/counter', O_RDWR)
    for _ in range(steps):
        release = {'flock': take_lock, 'fcntl': take_lock, 'OFD': take_lock, '{seq}': take_turn}.get(kind, take_name)(directory, kind)
        value = int(os.pread(counter, 8, 0))
        if rewrites:
            os.ftruncate(counter, 0)
        os.pwrite(counter, b'%08d' % (value + 1), 0)
        release()
        calls.catch_up(directory)  # The other process gets its chance meanwhile.
    os.close(counter)


@case(3, 'two hosts lose no step of an open counter that is {how} under a lock by {kind}', how=('overwritten', 'emptied and written'),
      kind=('{seq}',))
@case(3, 'two hosts lose no step of an open counter that is {how} under a lock by {kind}', local=True,
      how=('overwritten', 'emptied and written'), kind=('flock', 'fcntl', 'OFD', 'mkdir', 'O_EXCL', 'link', 'symlink', 'rename'))
def counter(scene, how, kind):
    scene.plant('counter', b'%08d' % 0)
    scene.plant('own')
    scene.mkdir('queue')
    counters = [Process(), Process()]
    for process, directory in zip(counters, (scene.here(), scene.there())):
        process.begin(count, directory, kind, how != 'overwritten', 25)
    for process in counters:
        process.result()
    scene.expect_committed('counter', b'%08d' % 50)


DATABASES = {}


def execute(path, vfs, statement):
    """Keeps the connection open for the next statement."""
    try:
        if path not in DATABASES:
            DATABASES[path] = sqlite3.connect(f'file:{path}?vfs={vfs}', uri=True, isolation_level=None, timeout=30)
            DATABASES[path].execute('pragma synchronous=off')
        return DATABASES[path].execute(statement).fetchall()
    except sqlite3.Error as error:
        return str(error)


@case(3, 'SQLite with vfs={vfs} and synchronous=off keeps the rows of two hosts', local=True, vfs=('unix-dotfile', 'unix'))
def database(scene, vfs):
    hosts = [(Process(), scene.here('db')), (Process(), scene.there('db'))]
    for number, statement in enumerate(['create table t (n)'] + ['insert into t values (1)'] * 10):
        process, path = hosts[number % 2]
        expect(statement, process(execute, path, vfs, statement), [])
        scene.catch_up()
    for process, path in hosts:
        expect('the number of rows', process(execute, path, vfs, 'select count(*) from t'), [(10,)])


# --- publishing ---

@case(3, '{how} before the close publishes all of a file that was {made}', local=True, how=('rename', 'link', 'rename of its directory'),
      made=('just created', 'created and reopened', 'synced halfway', 'written through two descriptors'))
def publish(scene, how, made):
    scene.mkdir('work')
    scene.plant('config')
    if made == 'created and reopened':
        scene.plant('work/f', b'')
    writer, fd = scene.writing('work/f', NEW[:5])
    if made == 'synced halfway':
        writer(os.fsync, fd)
    elif made == 'written through two descriptors':
        fd = writer(os.open, scene.here('work/f'), O_WRONLY)
    writer(os.pwrite, fd, NEW[5:], 5)
    function, source, target, final = {'rename': (os.rename, 'work/f', 'config', 'config'), 'link': (os.link, 'work/f', 'g', 'g'),
                                       'rename of its directory': (os.rename, 'work', 'done', 'done/f')}[how]
    writer(function, scene.here(source), scene.here(target))
    scene.expect_committed(final, NEW)


@case(3, '{how} of an empty new file that is open {access}', local=True, how=('link', 'rename'), access=('for reading', 'for writing'))
def empty_file(scene, how, access):
    creator, _ = scene.writing('own', None, O_CREAT | O_EXCL | (O_RDONLY if access == 'for reading' else O_WRONLY))
    creator(getattr(os, how), scene.here('own'), scene.here('lock'))
    scene.expect_committed('lock', b'')
    scene.expect_committed('own', b'' if how == 'link' else 'ENOENT')


# --- refused writes ---

def write_too_much(scene, writer=None):
    scene.mkdir('small')
    scene.plant('small/f')
    writer, fd = scene.writing('small/f', bytes(1000), process=writer)
    scene.limit('small', 100)
    return writer, fd


@case(3, '{how} fails and changes nothing if the earlier writes are refused', how=NAME_CALLS)
def refused_names(scene, how):
    plant_names(scene)
    writer, fd = write_too_much(scene)
    expect('the result', calls.outcome(writer, *name_call(scene, how)), 'EDQUOT')
    scene.catch_up()
    expect('the names on the other host', sorted(os.listdir(scene.there('n'))), ['directory', 'file', 'other'])
    expect('the result of the close', calls.outcome(writer, os.close, fd), 'EDQUOT')
    scene.expect_committed('small/f', OLD)


@case(3, '{how} does not publish a file whose writes are refused ({age} file)', how=('rename', 'link'), age=('new', 'old'))
def refused_publication(scene, how, age):
    scene.mkdir('small')
    scene.plant('small/config')
    if age == 'old':
        scene.plant('small/f', b'')
    writer, _ = scene.writing('small/f', bytes(1000))
    scene.limit('small', 100)
    target = scene.here('small/config' if how == 'rename' else 'small/g')
    expect('the result', calls.outcome(writer, getattr(os, how), scene.here('small/f'), target), 'EDQUOT')
    if how == 'rename':
        calls.outcome(writer, os.rename, scene.here('small/f'), target)  # A second try must not publish the file without its data.
    scene.expect_committed('small/config', OLD)
    scene.expect_committed('small/g', 'ENOENT')


@case(3, 'an unlock of {kind} reports refused writes, and releases the lock', kind=('flock', 'fcntl', 'OFD'))
def refused_unlock(scene, kind):
    scene.plant('lock', b'')
    holder, lock = scene.writing('lock', None, O_RDWR)
    holder(set_lock, lock, kind, True)
    write_too_much(scene, holder)
    expect('the result', calls.outcome(holder, set_lock, lock, kind, False), 'EDQUOT')
    Process()(calls.pass_lock, scene.there('lock'), 'flock' if kind == 'flock' else 'fcntl')
    scene.expect_committed('small/f', OLD)


@case(3, 'refused writes do not fail the announcement of an unrelated process')
def refused_elsewhere(scene):
    write_too_much(scene)
    Process()(os.mkdir, scene.here('d'))


@case(3, 'a writer can remove the file whose writes are refused')
def clean_up(scene):
    writer, fd = write_too_much(scene)
    expect('the result of the close', calls.outcome(writer, os.close, fd), 'EDQUOT')
    writer(os.unlink, scene.here('small/f'))
    scene.expect_committed('small/f', 'ENOENT')
