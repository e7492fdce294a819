"""kill_table.py cells [COUNT] | kill_table.py play DIRECTORY STORE BLOW ROUNDS [SUPERVISOR] - real stores under kills.

`cells` prints the pairs of a store and a blow. With COUNT, it prints that many, which PACT_SEED chooses, and two exports.
`play` lets writers and a reader work on the store, and strikes at a random moment of each round. SUPERVISOR is the mount's pid.
The blows `quota` and `size` kill nobody. A writer exports into the store's directory, and the export exceeds that limit.

No store may be damaged, and no acknowledged transaction may be missing. After the death of the mount's worker, the programs may get
errors."""
import collections
import contextlib
import functools
import glob
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import time

import calls
import stores
import ways
from process import Failure, comes_true

Store = collections.namedtuple('Store', 'connect syncs is_shared has_journal', defaults=(True, True))
STORES = {}
for name, syncs in ('synced', True), ('unsynced', False):
    for journal in 'delete', 'truncate', 'persist', 'wal', 'memory', 'off':
        STORES[f'sqlite-{journal}-{name}'] = Store(functools.partial(stores.Sqlite, journal=journal), syncs,
                                                   has_journal=journal not in ('memory', 'off'))
    STORES[f'sqlite-exclusive-wal-{name}'] = Store(functools.partial(stores.Sqlite, journal='wal', locking='exclusive'), syncs, False)
    STORES[f'leveldb-{name}'] = Store(stores.LevelDb, syncs, False)
    STORES[f'lmdb-{name}'] = Store(functools.partial(stores.Lmdb, writemap=False), syncs)
    STORES[f'lmdb-writemap-{name}'] = Store(functools.partial(stores.Lmdb, writemap=True), syncs)
    STORES[f'gdbm-{name}'] = Store(stores.Gdbm, syncs, False, has_journal=False)
MIB = 1 << 20
QUOTA_BYTES = 12 * MIB
EXPORTS = {'quota': (14 * MIB, 'EDQUOT'), 'size': (17 * MIB, 'EFBIG')}
FORKS = multiprocessing.get_context('fork')


def is_promised(store, blow):
    """A local disk does not protect a store without a journal either. A worker's death is a power failure."""
    return {'writer': store.has_journal, 'worker': store.has_journal and store.syncs}.get(blow, True)


class Client:
    """A process that works on the store until it is told to stop. It reports through a file outside the mount."""

    def __init__(self, connect, writes):
        self.reports, self.stops = os.memfd_create('reports'), FORKS.RawValue('b', False)
        self.process = FORKS.Process(target=self.work, args=(connect, writes))
        self.process.start()

    def work(self, connect, writes):
        """SQLite's connections do not queue, so a client pauses to let the others in."""
        store = None
        try:
            store = connect()
            while not self.stops.value:
                os.write(self.reports, b'%d\n' % (store.add_one() if writes else store.read()))
                time.sleep(0.01)
        except Exception as error:
            os.write(self.reports, f'{error!r}\n'.encode())
        finally:
            if store:
                store.close()

    def lines(self):
        return os.pread(self.reports, 1 << 24, 0).decode().splitlines()

    def counts(self):
        return [int(line) for line in self.lines() if line.isdigit()]

    def errors(self):
        ended = self.process.exitcode not in (None, 0, -signal.SIGKILL)
        return [line for line in self.lines() if not line.isdigit()] + [f'status {self.process.exitcode}'] * ended

    def await_work(self):
        before = len(self.lines())
        if not comes_true(lambda: len(self.lines()) > before or not self.process.is_alive()):
            raise Failure('a client hangs')

    def kill(self):
        self.process.kill()
        self.process.join()

    def stop(self, patience_s):
        """Returns whether the client has ended by itself."""
        self.stops.value = True
        self.process.join(patience_s)
        has_ended = not self.process.is_alive()
        self.kill()
        return has_ended


def kill_worker(supervisor, directory, draw):
    """The kernel seldom writes a mapping back by itself, and only a page that the worker has got can be lost with it."""
    worker = int(calls.get(f'/proc/{supervisor}/task/{supervisor}/children').split()[0])
    with contextlib.suppress(OSError), contextlib.ExitStack() as files:  # A close reports a page that the new worker refuses.
        for path in glob.glob(f'{directory}/*') * draw.randrange(2):
            with contextlib.suppress(OSError):  # The file may be gone, or may have an error from the previous round.
                ways.write_back(files.enter_context(open(path, 'rb')).fileno())
        os.kill(worker, signal.SIGKILL)
        comes_true(lambda: not os.path.exists(f'/proc/{worker}'))


def play_round(store, blow, directory, supervisor, draw):
    """Returns the counts that the writers have got."""
    connect = functools.partial(store.connect, directory, store.syncs)
    clients = []

    def start(writes):
        clients.append(Client(connect if writes or store.is_shared else functools.partial(stores.Backup, directory), writes))
        clients[-1].await_work()
        return clients[-1]

    try:
        writers = [start(True) for _ in range(1 + store.is_shared)]
        reader = start(False)
        time.sleep(draw.choice((0.05, 0.3, 1.3)) * draw.random())  # The blow comes before or after the timer's first commit.
        if blow == 'worker':
            kill_worker(supervisor, directory, draw)
            if store.is_shared:
                writers.append(Client(connect, True))
                clients.append(writers[-1])
            time.sleep(0.5)  # The clients may work on, fail, or wait for ten seconds, so no event shows that they have tried.
        else:
            if blow == 'reload':
                subprocess.run([f'{os.environ["PACT_BIN"]}/pactfs', '--reload', os.path.dirname(directory)], check=True,
                               stdout=subprocess.DEVNULL)
            else:
                (reader if blow == 'reader' else writers[-1]).kill()
            for client in clients:
                client.await_work()
        hangs = [not client.stop(0.3 if blow == 'worker' else stores.PAUSE_S) for client in draw.sample(clients, len(clients))]
        errors = [error for client in clients for error in client.errors()] + ['a client hangs'] * any(hangs)
        if errors and (blow != 'worker' or any('Damage' in error for error in errors)):
            raise Failure(errors[0])
        return [count for writer in writers for count in writer.counts()]
    finally:
        for client in clients:
            client.kill()


def export(path, size):
    """The small writes leave something to lose in the mount's buffer."""
    with open(path, 'wb', buffering=0) as file:
        for _ in range(size // (MIB // 16)):
            file.write(bytes(MIB // 16))


def work_beside_export(store, blow, directory):
    connection, (size, error) = store.connect(directory, store.syncs), EXPORTS[blow]
    try:
        counts = [connection.add_one()]
        if (result := calls.outcome(export, f'{directory}/db-export', size)) != error:
            raise Failure(f'the export ends with {result}')
        calls.outcome(os.unlink, f'{directory}/db-export')
        return counts + [connection.add_one()]
    finally:
        connection.close()


def in_child(function, *arguments):
    with FORKS.Pool(1) as pool:  # LevelDB's thread would not survive the next fork.
        return pool.apply_async(function, arguments).get(stores.PAUSE_S)


def play_export(store, blow, directory):
    """Returns the counts that the writer has got."""
    if blow == 'quota':
        calls.put(f'{directory}/.pact/quota', b'nodes 0 bytes %d\n' % QUOTA_BYTES)
    return in_child(work_beside_export, store, blow, directory)


def stored_count(store, directory):
    connection = store.connect(directory, store.syncs)
    try:
        connection.check()
        return connection.read()
    finally:
        connection.close()


def play(directory, name, blow, rounds, supervisor=None):
    store, draw, before = STORES[name], random.Random(f'{os.environ["PACT_SEED"]} {name} {blow}'), 0
    for _ in range(int(rounds)):
        counts = play_export(store, blow, directory) if blow in EXPORTS else play_round(store, blow, directory, supervisor, draw)
        calls.catch_up(directory)  # The kernel releases the files of a process after its end.
        stored = in_child(stored_count, store, directory)
        is_lost = min(counts) <= before or len(set(counts)) < len(counts) or stored < max(counts)
        if stored < before or is_lost:
            raise Failure(f'the count has gone from {before} to {stored}, but the writers have got {sorted(counts)}')
        before = stored
    print(f'{before} transactions')


def list_cells(count=None):
    cells = [f'{name} {blow}' for name, store in STORES.items() for blow in ('writer', 'reader', 'worker', 'reload', *EXPORTS)
             if is_promised(store, blow)]
    if count:
        cells = dict.fromkeys(random.Random(os.environ['PACT_SEED']).sample(cells, int(count)) + ['gdbm-unsynced quota', 'sqlite-wal-synced size'])
    print('\n'.join(cells))


{'cells': list_cells, 'play': play}[sys.argv[1]](*sys.argv[2:])
