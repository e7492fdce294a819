"""Sends the same random requests to pactd and to ZooKeeper, and compares the replies and the events.

Usage: zookeeper_compare.py PACTD-PORT ZOOKEEPER-PORT RELEASE STEPS SEED...

The requests avoid the known differences, or `agree` allows for them. zookeeper_differences.py shows each of them.
"""
import base64
import hashlib
import random
import sys
import zlib

from zookeeper_client import Client, data, long, number, text, texts

OPCODES = dict(create=1, delete=2, exists=3, getData=4, setData=5, getACL=6, setACL=7, getChildren=8, sync=9, getChildren2=12,
               check=13, multi=14, create2=15, checkWatches=17, removeWatches=18, createContainer=19, createTTL=21, multiRead=22,
               reconfig=16, addAuth=100, getEphemerals=103, getAllChildrenNumber=104, setWatches2=105, addWatch=106, whoAmI=107, close=-11)
NAMES = {code: name for name, code in OPCODES.items()}
REPLIES = dict(create='text', exists='stat', getData='data stat', setData='stat', getACL='acl stat', setACL='stat',
               getChildren='names', sync='text', getChildren2='names stat', create2='text stat', createContainer='text stat',
               createTTL='text stat', getEphemerals='names', getAllChildrenNumber='number', whoAmI='ids', multi='results',
               multiRead='results')
SPECIAL_XIDS = dict(addAuth=-4, setWatches2=-8)
BAD_ARGUMENTS, NO_NODE, NO_AUTH, INVALID_ACL, NO_WATCHER = -8, -101, -102, -114, -121
OPEN = [(31, 'world', 'anyone')]
CLIENTS = 3
PERSISTENT_WATCHER = 2  # Only this client has persistent watches, and it has no others.


class Long(int):
    """A number of 64 bits."""


def encode(value):
    """A request is a tuple of its name and its fields. A list has a count before its items, and a tuple has none."""
    if value is None:
        return number(-1)
    if isinstance(value, (list, tuple)):
        return (number(len(value)) if isinstance(value, list) else b'') + b''.join(map(encode, value))
    return {bool: lambda flag: bytes([flag]), int: number, Long: long, str: text, bytes: data}[type(value)](value)


def encode_request(name, *fields):
    if not name.startswith('multi'):
        return encode(fields)
    return b''.join(encode((OPCODES[op], False, -1, *rest)) for op, *rest in fields) + encode((-1, True, -1))


class Zxid:
    """The servers count differently. A zxid equals the other server's zxid that it was first compared with, and no other."""

    def __init__(self, server, value): self.peers, self.value = server.peers, value
    def __repr__(self): return hex(self.value)

    def __eq__(self, other):
        return (self.peers.setdefault(self.value, other.value) == other.value and
                other.peers.setdefault(other.value, self.value) == self.value)


class Server:
    """The clients of one server. Sessions are numbered as they begin."""

    def __init__(self, port):
        self.port, self.sessions, self.peers = port, [], {}
        self.clients = [self.new_client() for _ in range(CLIENTS)]

    def new_client(self):
        client = Client()
        client.connect(self.port)
        self.sessions.append(client.session)
        return client

    def read_stat(self, reader):
        stat = reader.stat()
        del stat['ctime'], stat['mtime']
        return {**stat, **{field: Zxid(self, stat[field]) for field in ('czxid', 'mzxid', 'pzxid')},
                'owner': stat['owner'] and self.sessions.index(stat['owner']) + 1}

    def read_results(self, reader):
        results = []
        while not (head := reader.take('i?i'))[1]:
            results.append(reader.take('i')[0] if head[0] == -1 else (NAMES[head[0]], self.read_fields(NAMES[head[0]], reader)))
        return results

    def read_fields(self, name, reader):
        def count(): return reader.take('i')[0]
        forms = dict(text=reader.text, number=count, stat=lambda: self.read_stat(reader), names=lambda: sorted(reader.texts()),
                     data=lambda: None if (length := count()) < 0 else reader.take('%ds' % length)[0],
                     acl=lambda: [(count(), reader.text(), reader.text()) for _ in range(count())],
                     ids=lambda: sorted((reader.text(), reader.text()) for _ in range(count())),
                     results=lambda: self.read_results(reader))
        return [forms[form]() for form in REPLIES.get(name, '').split()]

    def ask(self, who, requests):
        """Sends the requests at once, and returns their errors or fields."""
        client, replies = self.clients[who], []
        xids = [client.send(OPCODES[request[0]], encode_request(*request), SPECIAL_XIDS.get(request[0])) for request in requests]
        for request, xid in zip(requests, xids):
            error, reader = client.reply(xid)
            replies.append(error or self.read_fields(request[0], reader))
        return replies

    def events(self):
        """The answer to a read follows all events of earlier changes."""
        return [client.events_so_far().split(', ') if client.socket else [] for client in self.clients]

    def step(self, who, requests):
        replies = self.ask(who, requests)
        if requests[-1][0] != 'close':
            return replies, self.events()
        self.clients[who].drop()
        self.clients[who] = self.new_client()
        return replies, [sorted(events) for events in self.events()]  # A session's ephemerals end in no particular order.

    def close(self):
        for client in self.clients:
            if client.socket:
                client.close()


def digest_id(user): return '%s:%s' % (user, base64.b64encode(hashlib.sha1(b'%s:secret' % user.encode()).digest()).decode())


def is_recursive(path):
    """A path always gets the same kind of persistent watch, because in ZooKeeper one kind replaces the other."""
    return zlib.crc32(path.encode()) % 2 == 0


class Requests:
    """Random requests below one znode. Most of them are valid."""

    def __init__(self, seed, top):
        self.random, self.top, self.created, self.who = random.Random(seed), top, [top], 0

    def mostly(self, usual, *others): return self.random.choice(others) if self.random.random() < 0.15 else usual
    def flag(self): return self.random.random() < 0.5
    def one_time_watch(self): return self.who != PERSISTENT_WATCHER and self.flag()
    def version(self): return self.mostly(-1, 0, 0, 1, 2, -2)
    def value(self): return self.random.choice([None, b'', b'x', self.random.randbytes(9)])
    def new_path(self): return self.random.choice(self.created[:1] + self.created[-6:]) + '/' + self.random.choice(['a', 'b', 'é ü'])
    def path(self): return self.mostly(self.random.choice(self.created[1:][-8:] or [self.top + '/a']), self.new_path())

    def odd_path(self, usual):
        odd = [usual + end for end in ('/', '//a', '/.', '/..', '/../a', '/\1', '/\0', '/\x7f', '/\ue000', '/...')]
        return self.mostly(usual, usual, usual, self.random.choice(odd + ['a']))

    def acl(self):
        def item():
            who = self.random.choice([('world', 'anyone')] * 4 + [('auth', ''), ('digest', digest_id('ann')), ('ip', '127.0.0.1'),
                                     ('digest', digest_id('bob')), ('ip', '127.0.0.0/8'), ('ip', '192.0.2.0/24'), ('sasl', 'ann')])
            odd = self.random.choice([('world', 'all'), ('digest', 'ann'), ('ip', 'host'), ('ip', '127.0.0.1/33'), ('other', 'a')])
            return (self.random.choice([31, self.random.randrange(32)]), *self.mostly(who, who, odd))
        return self.mostly(OPEN, *[[item() for _ in range(count)] for count in (0, 1, 1, 2, 2, 3)])

    def create(self):
        name = self.mostly(self.random.choice(['create', 'create2']), 'createTTL', 'createContainer')
        head = (name, self.odd_path(self.new_path()), self.value(), self.acl())
        if name == 'createContainer':  # An empty container that has had children would be deleted at an unknown time.
            return (name, self.new_path() + '-container', *head[2:], 4)
        if name == 'createTTL':
            return (*head, self.mostly(5, 6), Long(self.mostly(86400000, 0, -1)))
        return (*head, self.mostly(self.random.choice([0, 0, 0, 1]), 2, 2, 3, 3, 5, 7))

    def write(self):
        path = self.odd_path(self.path())
        return self.random.choice([self.create(), self.create(), ('delete', path, self.version()),
                                   ('setData', path, self.value(), self.version())])

    def read(self):
        path = self.odd_path(self.mostly(self.path(), self.top))
        return self.random.choice([(name, path, self.one_time_watch()) for name in ('exists', 'getData', 'getChildren', 'getChildren2')] +
                                  [(self.random.choice(['getACL', 'getACL', 'getAllChildrenNumber', 'getEphemerals', 'sync']), path)])

    def few(self, make): return [make() for _ in range(self.random.randrange(4))]
    def check(self): return ('check', self.odd_path(self.path()), self.version())
    def multi(self): return ('multi', *self.few(lambda: self.mostly(self.write, self.check)()))

    def multi_read(self):
        return ('multiRead', *self.few(lambda: (self.random.choice(['getData', 'getChildren']), self.path(), False)))

    def watch(self):
        path = self.mostly(self.path(), self.top)
        if self.who == PERSISTENT_WATCHER:
            return self.random.choice([('addWatch', path, int(is_recursive(path)))] * 3 + [('removeWatches', path, 3)])
        return (self.random.choice(['checkWatches', 'removeWatches']), path, self.random.randint(1, 3))

    def other(self):
        return self.random.choice([('setACL', self.odd_path(self.path()), self.acl(), self.version())] * 3 + [('whoAmI',)])

    def batch(self, who):
        self.who = who
        if self.random.random() < 0.04:
            return [self.random.choice([('close',), ('addAuth', 0, 'digest', b'ann:secret'), ('addAuth', 0, 'digest', b'bob:secret')])]
        kinds = self.random.choices([self.write, self.read, self.multi, self.multi_read, self.watch, self.other],
                                    [8, 8, 3, 1, 2, 2], k=self.mostly(1, 2, 5))
        return [kind() for kind in kinds]

    def watch_lists(self, who, may_read):
        def paths(): return [path for path in sorted({self.path() for _ in range(self.random.randrange(3))}) if may_read(path)]
        if who != PERSISTENT_WATCHER:
            return paths(), paths(), paths(), [], []
        return [], [], [], [path for path in paths() if not is_recursive(path)], list(filter(is_recursive, paths()))

    def learn(self, requests, replies):
        """Later requests are mostly about the znodes that were created last."""
        for request, reply in zip(requests, replies):
            if request[0].startswith('create') and request[0] != 'createContainer' and isinstance(reply, list):
                self.created.append(reply[0])
            if request[0] == 'delete' and reply == [] and request[1] in self.created and self.flag():
                self.created.remove(request[1])


def failure_of(request, reply):
    """Returns the operation that has failed, its index in the multi, and its error."""
    if isinstance(reply, int):
        return request[0], 0, reply
    failures = [(request[1 + i][0], i, result) for i, result in enumerate(reply[0]) if isinstance(result, int) and result] \
        if request[0] == 'multi' else []
    return failures[0] if failures else (None, None, 0)


def agree(release, request, ours, theirs):
    """Allows for the differences that pactfs-zookeeper(7) lists under "Replies and events"."""
    (op, index, our_error), (_, their_index, their_error) = failure_of(request, ours), failure_of(request, theirs)
    if our_error in (BAD_ARGUMENTS, INVALID_ACL):
        return their_error != 0 and their_index <= index
    if (op, our_error, their_error) in (('exists', NO_NODE, BAD_ARGUMENTS), ('delete', NO_NODE, NO_AUTH)):
        return index == their_index
    if release != '3.8.0':
        return ours == theirs
    if (op, our_error) == ('checkWatches', NO_WATCHER):
        return their_error in (0, NO_WATCHER)
    if request[0] == 'multi' and not our_error:
        return ours == theirs or theirs == [[('create', fields[:1]) if asked[0] == 'create2' else (name, fields)
                                            for asked, (name, fields) in zip(request[1:], ours[0])]]
    return ours == theirs


class TreesDiffer(Exception):
    """A known difference has changed one tree and not the other, so the comparison cannot go on."""


class Comparison:
    def __init__(self, ports, release, seed):
        self.release = release
        self.pactd, self.zookeeper = self.servers = [Server(port) for port in ports]
        self.source, self.history = Requests(seed, '/seed%d' % seed), []

    def deletes_own_ephemeral(self, who, request, their_reply):
        """Returns whether ZooKeeper has refused that. ZooKeeper's tree then still has the znode."""
        op, index, error = failure_of(request, their_reply)
        if (op, error) != ('delete', NO_AUTH):
            return False
        return (request[1 + index] if request[0] == 'multi' else request)[1] in self.zookeeper.ask(who, [('getEphemerals', '/')])[0][0]

    def step(self, who, requests, their_requests=None):
        """Where pactd refuses an exists, ZooKeeper 3.8.0 must refuse a getData."""
        self.history.append('client %d: %r' % (who, requests))
        ours, our_events = self.pactd.step(who, requests)
        theirs, their_events = self.zookeeper.step(who, their_requests or [
            ('getData', *request[1:]) if (self.release, request[0], reply) == ('3.8.0', 'exists', NO_AUTH) else request
            for request, reply in zip(requests, ours)])
        for request, *replies in zip(requests, ours, theirs):
            if not agree(self.release, request, *replies) and self.deletes_own_ephemeral(who, request, replies[1]):
                raise TreesDiffer
            assert agree(self.release, request, *replies), 'the replies to %r\npactd:     %r\nZooKeeper: %r' % (request, *replies)
        assert our_events == their_events, 'the events of %s\npactd:     %r\nZooKeeper: %r' % (self.history[-1], our_events, their_events)
        self.source.learn(requests, ours)

    def random_step(self, away=None):
        who = self.source.random.choice([who for who in range(CLIENTS) if who != away])
        self.step(who, self.source.batch(who))

    def reconnect(self, who):
        """The client misses some changes, and then sets its watches again."""
        seen = [Long(server.clients[who].seen) for server in self.servers]
        self.history.append('client %d disconnects' % who)
        for server in self.servers:
            server.clients[who].drop()
        for _ in range(4):
            self.random_step(away=who)
        for server in self.servers:
            assert server.clients[who].connect(server.port) == 'again', 'the session is lost'
        lists = self.source.watch_lists(who, lambda path: self.pactd.ask(who, [('exists', path, False)]) != [NO_AUTH])
        self.step(who, *[[('setWatches2', zxid, *lists)] for zxid in seen])

    def run(self, steps):
        self.step(0, [('create', self.source.top, b'', OPEN, 0)])
        while len(self.history) < steps:
            if self.source.random.random() < 0.02:
                self.reconnect(self.source.random.randrange(CLIENTS))
            else:
                self.random_step()


def compare(ports, release, seed, steps):
    """Returns whether the servers agree. Prints the history if they do not."""
    comparison = Comparison(ports, release, seed)
    try:
        comparison.run(steps)
    except TreesDiffer:
        print('seed %d ends at step %d, where a client deletes its own ephemeral' % (seed, len(comparison.history)))
    except AssertionError as difference:
        print('seed %d differs at step %d in %s' % (seed, len(comparison.history), difference))
        print('the steps of seed %d, from the last:' % seed, *reversed(comparison.history), sep='\n', file=sys.stderr)
        return False
    for server in comparison.servers:
        server.close()
    return True


if __name__ == '__main__':
    sys.exit(not all([compare(sys.argv[1:3], sys.argv[3], int(seed), int(sys.argv[4])) for seed in sys.argv[5:]]))
