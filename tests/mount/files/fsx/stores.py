"""Real stores that hold a counter. A transaction writes the counter under many keys, so a damaged store has several values."""
import glob
import sqlite3

import calls

KEYS = [b'%04d' % number for number in range(120)]
PAUSE_S = 60  # How long SQLite may wait for another connection.


class Damage(Exception):
    """The store has a state that no transaction has written."""


def value_of(count):
    return b'%09d ' % count * 40


def count_in(values):
    if not values:
        return 0
    if len(values) != len(KEYS) or len(set(values)) != 1:
        raise Damage(f'{len(values)} keys have {len(set(values))} values')
    return int(values[0][:9])


class Sqlite:
    """The small cache makes SQLite change the database before the transaction ends."""

    def __init__(self, directory, syncs, journal, locking='normal'):
        self.db = sqlite3.connect(f'{directory}/db', timeout=PAUSE_S, isolation_level=None)
        self.db.executescript(f"""pragma locking_mode = {locking}; pragma journal_mode = {journal}; pragma cache_size = 5;
            pragma synchronous = {'full' if syncs else 'off'}; pragma wal_autocheckpoint = 50;
            create table if not exists t(key primary key, value)""")

    def read(self):
        return count_in([value for value, in self.db.execute('select value from t')])

    def add_one(self):
        self.db.execute('begin immediate')
        count = self.read() + 1
        self.db.executemany('replace into t values (?, ?)', ((key, value_of(count)) for key in KEYS))
        self.db.execute('commit')
        return count

    def check(self):
        if (verdict := self.db.execute('pragma integrity_check').fetchone()[0]) != 'ok':
            raise Damage(verdict)

    def close(self):
        self.db.close()


class Lmdb:
    def __init__(self, directory, syncs, writemap):
        import lmdb
        self.db = lmdb.open(directory, map_size=8 << 20, sync=syncs, metasync=syncs, writemap=writemap)

    def read(self):
        with self.db.begin() as transaction:
            return count_in([value for _, value in transaction.cursor()])

    def add_one(self):
        self.db.reader_check()  # A killed reader would keep the old pages for ever.
        with self.db.begin(write=True) as transaction:
            count = count_in([value for _, value in transaction.cursor()]) + 1
            for key in KEYS:
                transaction.put(key, value_of(count))
        return count

    def check(self):
        self.read()

    def close(self):
        self.db.close()


class LevelDb:
    def __init__(self, directory, syncs):
        import plyvel
        self.db, self.syncs = plyvel.DB(directory, create_if_missing=True, write_buffer_size=1 << 18), syncs
        self.count = self.read()

    def read(self):
        return count_in([value for _, value in self.db.iterator(verify_checksums=True)])

    def add_one(self):
        with self.db.write_batch(sync=self.syncs) as batch:
            for key in KEYS:
                batch.put(key, value_of(self.count + 1))
        self.count += 1
        return self.count

    def check(self):
        self.read()

    def close(self):
        self.db.close()


class Gdbm:
    """Python's shelve uses this store, which maps and locks its only file, and has no journal."""

    def __init__(self, directory, syncs):
        import dbm.gnu
        self.db, self.syncs = dbm.gnu.open(f'{directory}/db', 'cf'), syncs

    def read(self):
        return count_in([self.db[key] for key in self.db.keys()])

    def add_one(self):
        count = self.read() + 1
        for key in KEYS:
            self.db[key] = value_of(count)
        if self.syncs:
            self.db.sync()
        return count

    def check(self):
        self.read()

    def close(self):
        self.db.close()


class Backup:
    """The reader of a store that admits only one process."""

    def __init__(self, directory):
        self.directory = directory

    def read(self):
        for path in glob.glob(f'{self.directory}/*'):
            calls.outcome(calls.get, path)
        return 0

    def close(self):
        pass
