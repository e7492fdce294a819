"""Histories of ZooKeeper's clients on several replicas, until a file is there or so long: FILE UNTIL SECONDS PORT...

Each client asks for many things at once, and hears the answers or leaves in the middle for another replica, with its
session. What was written and read at each register goes into FILE, with the times, for the checker (tests/sim/judge.c).
What a client sees is judged here: its answers are in order and show what it wrote before; nothing is older than what it
saw already; no change of what it watches is shown before the event; and what it creates comes in the order in which it
asked, whatever got lost. Status 9: this does not hold.
"""
import itertools
import os
import random
import sys
import threading
import time

from zookeeper_client import MODES, OPEN, OPS, Client, number, text

CLIENTS, BATCH = 4, 12
TURNS, AHEAD = 60, 50  # batches at the same registers, one request at each; and how many such sets there are in advance
BAD_VERSION, NEVER = -103, 2 ** 64 - 1
TOP = '/histories-%d' % os.getpid()
BAD = 9  # the exit status for a violation
numbers, turns = itertools.count(1), itertools.count()  # next() on these counters is atomic.
stop = threading.Event()


class Wrong(Exception):
    """What no client may see."""


class Asked:
    """A request at a register: of kind r(ead), w(rite) or s(wap), or 'old' for a read that may be of the past."""
    def __init__(self, kind, register, value=0, expected=0):
        self.kind, self.register, self.value, self.expected = kind, register, value, expected
        self.called, self.returned, self.done, self.mzxid = time.monotonic_ns(), NEVER, False, None

    def line(self):
        return '%d %s %d %d %d %d %d' % (self.register, self.kind, self.called, self.returned, self.value, self.expected,
                                         self.done)


class Historian:
    def __init__(self, name, ports):
        self.name, self.ports, self.client = name, ports, Client()
        self.random = random.Random('%s %s' % (os.environ['PACT_SEED'], name))
        self.history, self.created, self.sent, self.moves, self.events, self.turn = [], {}, 0, 0, 0, 0
        self.seen, self.known, self.watched, self.zxid = {}, {}, {}, 0

    def create(self):
        self.sent += 1
        payload = '%s %d' % (self.name, self.sent)
        return [(self.client.send(OPS['create'], text(TOP + '/log/n-') + text(payload) + OPEN +
                                  number(MODES['sequential'])), payload)]

    def move(self):
        """To another replica. While that takes the session over, more is asked for on the old connection."""
        old, self.client.socket = self.client.socket, None

        def ask_on_old():
            new, self.client.socket = self.client.socket, old
            try:
                for _ in range(BATCH):
                    self.create()
            except OSError:  # it is closed already
                pass
            self.client.socket = new

        try:
            return self.client.connect(self.random.choice(self.ports), meanwhile=ask_on_old if old else lambda: None)
        finally:
            if old:
                old.close()

    def ask(self, register):
        """One or two requests: [(xid, what)]. What is Asked, the payload of a create, or None."""
        path, kind = '%s/%d' % (TOP, register), self.random.choice(['create', 'w', 'w', 's', 'r', 'old', 'old'])
        if kind == 'create':
            return self.create()
        if kind == 's' and register not in self.known:
            kind = 'w'
        if kind in 'ws':
            expected, version = self.known[register] if kind == 's' else (0, -1)
            asked = Asked(kind, register, next(numbers), expected)
            return [(self.client.send(OPS['set'], text(path) + text(str(asked.value)) + number(version)), asked)]
        asked = Asked(kind, register)
        synced = [(self.client.send(OPS['sync'], text(path)), None)] if kind == 'r' else []
        return synced + [(self.client.send(OPS['get'], text(path) + bytes([kind == 'old'])), asked)]

    def hear(self, batch):
        """The answers to these. Events are looked at where they stand among them."""
        waiting = dict(batch)
        while waiting:
            frame = self.client.frame()
            xid, zxid, error = frame.take('iqi')
            if xid == -1:
                frame.take('ii')
                self.watched.pop(int(frame.text().rsplit('/', 1)[1]), None)
                self.events += 1
                continue
            if xid != next(iter(waiting)):
                raise Wrong('%s: an answer before that to an earlier request' % self.name)
            if zxid < self.client.seen:
                raise Wrong('the zxid goes back')
            self.client.seen = zxid
            self.judge(waiting.pop(xid), error, frame)

    def judge(self, what, error, frame):
        if error and not (error == BAD_VERSION and isinstance(what, Asked) and what.kind == 's'):
            raise Wrong('error %d' % error)
        if isinstance(what, str):
            self.created[what] = frame.text()
        if not isinstance(what, Asked):
            return
        what.returned, what.done = time.monotonic_ns(), not error
        if error:
            return
        if what.kind in ('r', 'old'):
            what.value = int(frame.text())
        stat, register = frame.stat(), what.register
        self.known[register] = (what.value, stat['version'])
        if stat['mzxid'] < self.seen.get(register, 0):
            raise Wrong('%s: an older value than it saw or wrote before' % self.name)
        if stat['mzxid'] > self.watched.get(register, NEVER):
            raise Wrong('%s: a change is shown before the event' % self.name)
        self.seen[register] = stat['mzxid']
        if what.kind == 'old':
            self.watched.setdefault(register, stat['mzxid'])

    def batch(self):
        """False: it has left in the middle."""
        self.turn = next(turns)
        first = self.turn // TURNS * BATCH
        asked = [one for i in range(BATCH) for one in self.ask(first + i)]
        self.history += [what for _, what in asked if isinstance(what, Asked)]
        heard = self.random.randrange(len(asked)) if self.random.random() < 0.2 else len(asked)
        self.hear(asked[:heard])
        return heard == len(asked)

    def run(self):
        while not stop.is_set():
            try:
                if self.move() == 'expired':
                    raise Wrong('%s: the session is lost' % self.name)
                self.client.socket.settimeout(5)
                self.moves += 1
                self.watched.clear()
                while self.batch() and not stop.is_set():
                    pass
            except OSError:  # a replica that is gone, or is not ready
                stop.wait(0.02)
            except Wrong as wrong:
                print(wrong)
                stop.set()
                self.name = None


def judge_creates(client, historians):
    """What is wrong with them, or None."""
    there = {}
    for name in sorted(client.ls(TOP + '/log').split()):
        payload = client.get(TOP + '/log/' + name)
        if payload in there:
            return 'twice: ' + payload
        there[payload] = name
    for historian in historians:
        for payload, path in historian.created.items():
            if there.get(payload) != path.rsplit('/', 1)[1]:
                return 'answered, and not there: ' + payload
        own = sorted((int(it.split()[1]), name) for it, name in there.items() if it.split()[0] == historian.name)
        if [name for _, name in own] != sorted(name for _, name in own):
            return '%s: an older request was done after a newer one' % historian.name
    return None


class Keeper:
    """Makes the registers."""
    def __init__(self, ports):
        self.client, self.ports, self.made = Client(), itertools.cycle(ports), 0
        self.client.connect(next(self.ports))
        self.client.create(TOP)
        self.client.create(TOP + '/log')

    def go_on(self, to):
        while self.made < to:
            try:
                self.client.create('%s/%d' % (TOP, self.made), '0')
                self.made += 1
            except LookupError:  # The znode was created, but the reply was lost.
                self.made += 1
            except OSError:
                try:
                    self.client.connect(next(self.ports))
                except OSError:
                    time.sleep(0.02)


def main(file, until, seconds, ports):
    keeper = Keeper(ports)
    keeper.go_on(AHEAD * BATCH)
    historians = [Historian('c%d' % i, ports) for i in range(CLIENTS)]
    threads = [threading.Thread(target=historian.run) for historian in historians]
    for thread in threads:
        thread.start()
    end = time.monotonic() + float(seconds)
    while not (stop.wait(0.05) or os.path.exists(until) or time.monotonic() > end):
        keeper.go_on((max(historian.turn for historian in historians) // TURNS + AHEAD) * BATCH)
    stop.set()
    for thread in threads:
        thread.join()
    if not all(historian.name for historian in historians):
        sys.exit(BAD)
    client = Client()
    client.connect(ports[0])
    client.sync()
    wrong = judge_creates(client, historians)
    if wrong:
        print(wrong)
        sys.exit(BAD)
    with open(file, 'w') as out:
        asked = [what for historian in historians for what in historian.history
                 if what.kind in 'ws' or (what.kind == 'r' and what.done)]
        for what in sorted(asked, key=lambda what: what.register):
            print(what.line(), file=out)
    print('%d requests at registers, %d creates, %d events, %d moves' % (
        sum(len(historian.history) for historian in historians), sum(len(historian.created) for historian in historians),
        sum(historian.events for historian in historians), sum(historian.moves for historian in historians)))


if __name__ == '__main__':
    main(*sys.argv[1:4], sys.argv[4:])
