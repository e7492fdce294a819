"""mapped_losses.py MOUNT OTHER-MOUNT CASE [ARGUMENT] - one case of mapped_losses.sh. SUPERVISOR and PACTD are pids."""
import contextlib
import fcntl
import os
import signal
import sqlite3
import subprocess
import sys
import tempfile
from os import O_APPEND, O_CREAT, O_RDWR, O_WRONLY

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
import ways
from cases import expect, wait_until
from process import Process

MOUNT, OTHER = sys.argv[1:3]
HERE = tempfile.mkdtemp(dir=MOUNT)
THERE = f'{OTHER}/{os.path.basename(HERE)}'
CONNECTIONS = []


def kill_worker():
    supervisor = os.environ['SUPERVISOR']
    worker = int(calls.get(f'/proc/{supervisor}/task/{supervisor}/children').split()[0])
    os.kill(worker, signal.SIGKILL)
    wait_until('the worker ends', lambda: not os.path.exists(f'/proc/{worker}'))
    calls.catch_up(MOUNT)


def set_quota(size):
    calls.catch_up(OTHER)
    calls.put(f'{THERE}/.pact/quota', b'nodes 0 bytes %d\n' % size)
    calls.catch_up(MOUNT)


class User:
    """A process that maps and locks the file `index`. It has also opened its log, another file beside it, and a file elsewhere."""

    def __init__(self, directory=HERE):
        self.process = Process()
        self.index, self.log, self.beside, self.elsewhere = (
            self.process(os.open, directory + name, O_RDWR | O_CREAT) for name in ('/index', '/index-wal', '/beside', '.elsewhere'))
        self.locked = self.outcome(fcntl.lockf, self.index, fcntl.LOCK_SH)
        if self.locked is None:
            if not self.process(os.fstat, self.index).st_size:
                self.process(os.ftruncate, self.index, ways.PAGE)
            self.process(ways.touch, self.index)
        for fd in self.index, self.log, self.beside, self.elsewhere:
            self.outcome(os.fsync, fd)

    def outcome(self, *call):
        return calls.outcome(self.process, *call)

    def store(self):
        self.process(ways.store, self.index, b'stored', 0)
        return self.outcome(ways.write_back, self.index)

    def expect_writes(self, fd, result):
        expect('a write', self.outcome(os.pwrite, fd, b'x', 10), *((result, 'EDQUOT') if result else (1,)))
        expect('a read', self.outcome(os.pread, fd, 1, 10), result or b'x')
        expect('a lock', self.outcome(fcntl.lockf, fd, fcntl.LOCK_SH, 1, 1), result)
        if not result:
            self.process(os.fsync, fd)

    def expect_state(self, result):
        for fd in self.index, self.log, self.beside, self.process(os.open, f'{HERE}/index-wal', O_RDWR):
            self.expect_writes(fd, result)
        self.expect_writes(self.elsewhere, None)


def stop_lines():
    name = os.path.basename(HERE).encode()
    return [line for line in calls.get(f'{MOUNT}.log').splitlines() if b'must reconnect' in line and name in line]


def expect_stop(first, second):
    for user in first, second:
        user.expect_state('ESTALE')
    Process()(calls.put, f'{HERE}/index-wal', b'a stranger writes', 0)
    first.process.exit()
    newcomer = User()
    expect("a newcomer's lock while a holder is left", newcomer.locked, 'ESTALE')
    second.process.exit()
    calls.catch_up(MOUNT)
    wait_until('the locks are gone', lambda: b'index' not in calls.get(f'{HERE}/.pact/locks'))
    User().expect_state(None)
    wait_until('the log names the users', stop_lines)
    expect('the ends of the lines in the log', [line.split(b': ')[-1] for line in stop_lines()],
           [b'pid %d, %d' % (first.process.pid, second.process.pid)])


def death(lost):
    if lost == 'link':  # The mount knows a file by its oldest name.
        calls.put(f'{HERE}/template', b'')
        os.link(f'{HERE}/template', f'{HERE}/index-wal')
    first, second = User(), User()
    if lost == 'page':
        first.store()
    else:
        first.process(os.write, first.log, b'a frame')
    kill_worker()
    expect_stop(first, second)


def death_behind_symlink():
    """LMDB has opened its data by the path `current`, so the lock table is not named after the data."""
    user = Process()
    os.symlink('data', f'{HERE}/current')
    table, data = (user(os.open, f'{HERE}/{name}', O_RDWR | O_CREAT) for name in ('current-lock', 'current'))
    user(fcntl.lockf, table, fcntl.LOCK_SH)
    user(os.ftruncate, table, ways.PAGE)
    user(ways.touch, table)
    for fd in table, data:
        user(os.fsync, fd)
    user(os.write, data, b'a page')
    kill_worker()
    expect('a read of the lock table', calls.outcome(user, os.pread, table, 1, 0), 'ESTALE')


def harmless_death():
    """The kernel still has the dirty page. The lost writes are in no file of the database, or belong to a stranger."""
    first, second, stranger = User(), User(), Process()
    first.process(ways.store, first.index, b'stored', 0)
    first.process(os.write, first.process(os.open, f'{HERE}.other', O_WRONLY | O_CREAT), b'lost')
    first.process(os.write, first.process(os.open, f'{HERE}/index-export', O_WRONLY | O_CREAT), b'lost')
    stranger(os.write, stranger(os.open, f'{HERE}/index-journal', O_WRONLY | O_CREAT), b'lost')
    kill_worker()
    expect('the mapping', second.process(ways.read, 'mmap', second.index, 6, 0), b'stored')
    for user in second, User():
        user.expect_state(None)
    first.process(os.pwrite, first.index, b'!', 6)
    first.process(os.fsync, first.index)
    calls.catch_up(OTHER)
    expect('the committed stores', calls.get(f'{THERE}/index')[:7], b'stored!')
    expect('the lines in the log', stop_lines(), [])


def quota():
    first, second = User(), User()
    set_quota(3 * ways.PAGE)
    first.store()
    second.process(os.ftruncate, second.index, 2 * ways.PAGE)
    calls.put(f'{THERE}/filler', bytes(2 * ways.PAGE))
    expect('the msync', first.outcome(ways.sync_mapping, first.index), 'EDQUOT')
    set_quota(0)
    wait_until('the log names the users', stop_lines)
    subprocess.run([f'{os.environ["PACT_BIN"]}/pactfs', '--reload', MOUNT], check=True)
    expect_stop(first, second)


def outage():
    first, second = User(), User()
    probe = f'{MOUNT}/{{seq}}'
    os.kill(int(os.environ['PACTD']), signal.SIGSTOP)
    try:
        wait_until('the mount refuses changes', lambda: calls.outcome(os.mkdir, probe) == 'EROFS')
        expect('the page is refused', bool(first.store()), True)
    finally:
        os.kill(int(os.environ['PACTD']), signal.SIGCONT)
    wait_until('the outage ends', lambda: calls.outcome(os.mkdir, probe) is None)
    expect_stop(first, second)


def connect():
    with contextlib.suppress(sqlite3.Error):
        CONNECTIONS.append(sqlite3.connect(f'{HERE}/db', timeout=0, isolation_level=None))


def run(statement):
    """Returns the first row, or None after an error."""
    try:
        return CONNECTIONS[-1].execute(statement).fetchone() or ()
    except sqlite3.Error:
        return None


def disconnect():
    while CONNECTIONS:
        CONNECTIONS.pop(0).close()


def sqlite():
    """The last connection copies the log into the database as far as its index reaches, and then removes the log."""
    first, second, last = Process(), Process(), Process()
    first(connect)
    for statement in 'pragma journal_mode = wal', 'create table t(n)', 'insert into t values (0)':
        first(run, statement)
    second(connect)
    count = [process(run, 'update t set n = n + 1') for process in (first, second, first, second)].count(())
    expect('the first updates', count, 4)
    index = os.open(f'{HERE}/db-shm', os.O_RDONLY)
    ways.write_back(index)
    kill_worker()
    first(connect)
    for process in first, second:
        process.begin(run, 'update t set n = n + 1')
    count += [process.result() for process in (first, second)].count(())
    for process in second, first:
        process(disconnect)
    os.close(index)
    last(connect)
    expect('the count', last(run, 'select n from t'), (count,))


def works(way):
    ways.write(way, os.memfd_create('probe'), b'x', 0)


def truncates():
    fd = os.memfd_create('probe')
    ways.truncate_by_io_uring(fd, 1)


def refused_log(way):
    """Returns a descriptor whose append was refused."""
    set_quota(10_000)
    fd = os.open(f'{HERE}/log', O_WRONLY | O_CREAT | O_APPEND)
    ways.write(way, fd, b'first\n', 0)
    expect('the long append', calls.outcome(ways.write, way, fd, bytes(20_000), 0), 'EDQUOT')
    calls.catch_up(OTHER)
    return fd


def refused_append(way):
    """The second refusal meets a kernel that knows an old size."""
    fd = refused_log(way)
    calls.put(f'{THERE}/log', b'second\n', O_APPEND)
    expect('another long append', calls.outcome(ways.write, way, fd, bytes(20_000), 0), 'EDQUOT')
    calls.put(f'{THERE}/log', b'third\n', O_APPEND)
    os.close(fd)
    calls.catch_up(OTHER)
    expect('the log', calls.get(f'{THERE}/log'), b'first\nsecond\nthird\n')


def own_truncation(way, truncation='call'):
    fd = refused_log(way)
    (os.ftruncate if truncation == 'call' else ways.truncate_by_io_uring)(fd, 3)
    os.close(fd)
    calls.catch_up(OTHER)
    expect('the log', calls.get(f'{THERE}/log'), b'fir')


try:
    globals()[sys.argv[3]](*sys.argv[4:])
finally:
    Process.kill_all()
