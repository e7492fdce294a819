"""A ZooKeeper client that is told what to do: one command a line, its words separated by tabs; one line of answer.

It speaks the protocol by itself (proto/jute/jute.h tells of it), so that the tests need no client library, and see frames as
they are. An answer is the value, or the number of ZooKeeper's error behind "error".
"""
import hashlib
import re
import socket
import ssl
import struct
import sys

OPS = {'create': 1, 'delete': 2, 'exists': 3, 'get': 4, 'set': 5, 'acl': 6, 'set_acl': 7, 'ls': 8, 'sync': 9, 'create2': 15}
MODES = {'persistent': 0, 'ephemeral': 1, 'sequential': 2, 'ephemeral_sequential': 3}
EVENTS = {1: 'created', 2: 'deleted', 3: 'changed', 4: 'children'}
STAT = 'czxid mzxid ctime mtime version cversion aversion owner length children pzxid'.split()
PING, SET_WATCHES, ADD_WATCH, AUTH, CLOSE, MULTI, GET_EPHEMERALS = 11, 101, 106, 100, -11, 14, 103
MULTI_READ, SASL, WHO_AM_I = 22, 102, 107


def number(n): return struct.pack('>i', n)
def long(n): return struct.pack('>q', n)
def data(b): return number(len(b)) + b
def text(s): return data(s.encode())
def texts(list_): return number(len(list_)) + b''.join(map(text, list_))


OPEN = number(1) + number(31) + text('world') + text('anyone')


class Reader:
    def __init__(self, frame): self.frame, self.at = frame, 0

    def take(self, form):
        value = struct.unpack_from('>' + form, self.frame, self.at)
        self.at += struct.calcsize('>' + form)
        return value

    def data(self):
        length = self.take('i')[0]
        self.at += max(length, 0)
        return self.frame[self.at - length:self.at] if length > 0 else b''

    def text(self): return self.data().decode()
    def texts(self): return [self.text() for _ in range(self.take('i')[0])]
    def stat(self): return dict(zip(STAT, self.take('qqqqiiiqiiq')))


class Client:
    def __init__(self):
        self.session, self.password, self.seen, self.xid = 0, bytes(16), 0, 0
        self.socket, self.events, self.secure, self.begun = None, [], None, []
        self.timeout, self.accepts_read_only, self.is_read_only = 0, False, False
        self.patience_s = 30

    def frame(self):
        def exactly(count):
            got = bytearray()
            while len(got) < count:
                more = self.socket.recv(count - len(got))
                if not more:
                    raise ConnectionError('closed')
                got += more
            return bytes(got)
        return Reader(exactly(struct.unpack('>i', exactly(4))[0]))

    def send(self, op, body=b'', xid=None):
        self.xid += xid is None
        xid = self.xid if xid is None else xid
        self.socket.sendall(data(number(xid) + number(op) + body))
        return xid

    def reply(self, xid):
        """Of this request, which must be the next: (error, reader). Events before it are kept."""
        while True:
            reply = self.frame()
            its, zxid, error = reply.take('iqi')
            if its == -1:
                kind, state = reply.take('ii')
                self.events.append('%s %s' % (EVENTS[kind], reply.text()))
                continue
            if its != xid:
                raise ValueError('xid %d instead of %d' % (its, xid))
            self.seen = max(self.seen, zxid)
            return error, reply

    def ask(self, op, body=b'', xid=None):
        error, reply = self.reply(self.send(op, body, xid))
        if error:
            raise LookupError(error)
        return reply

    # --- commands: the words of the line are their arguments ---

    def connect(self, port, timeout='300000', meanwhile=lambda: None):
        """Goes on with the session that it had. Nobody pings while the test does other things: it lives long."""
        if self.socket:
            self.socket.close()
        self.socket = socket.create_connection(('127.0.0.1', int(port)), self.patience_s)
        if self.secure:
            self.socket = self.secure.wrap_socket(self.socket, server_hostname='127.0.0.1')
        self.socket.sendall(data(number(0) + long(self.seen) + number(int(timeout)) + long(self.session) +
                                 data(self.password) + bytes([self.accepts_read_only])))
        meanwhile()
        _, timeout, session = (reply := self.frame()).take('iiq')
        self.timeout = timeout
        if timeout == 0:
            self.session, self.password = 0, bytes(16)
            return 'expired'
        same, self.session, self.password = session == self.session, session, reply.data()
        self.is_read_only = reply.take('?')[0]
        return ('again' if same else 'new') + (', read-only' if self.is_read_only else '')

    def be_impatient(self):
        """Its next connections wait only a second for an answer."""
        self.patience_s = 1
        return 'done'

    def accept_read_only(self):
        self.accepts_read_only = True
        return 'done'

    def has_seen(self, zxid):
        self.seen = int(zxid)
        return 'done'

    def guess_password(self, session):
        """Its next connection claims this session, with the password that ZooKeeper derives from the id."""
        self.session, self.password = int(session, 0), b''
        seed = self.session ^ 0xb3415c00 ^ 0x5deece66d
        while len(self.password) < 16:
            seed = (seed * 0x5deece66d + 11) % (1 << 48)
            self.password += struct.pack('<I', seed >> 16)
        return 'done'

    def session_id(self): return str(self.session)
    def negotiated(self): return str(self.timeout)

    def tls(self, authority='', certificate='', newest='TLSv1_3'):
        """Whether its next connections are encrypted. The certificate's file has its key, too."""
        if not authority:
            self.secure = None
            return 'done'
        self.secure = ssl.create_default_context(cafile=authority)
        self.secure.maximum_version = ssl.TLSVersion[newest]
        if certificate:
            self.secure.load_cert_chain(certificate)
        return 'done'

    def server(self):
        """The name in the server's certificate, and the protocol."""
        subject = dict(pair for part in self.socket.getpeercert()['subject'] for pair in part)
        return '%s %s' % (subject['commonName'], self.socket.version())

    def get(self, path, watch=''): return self.ask(OPS['get'], text(path) + bytes([watch != ''])).text()
    def read_ahead(self, path, count):
        """So many reads at once, and only then their answers."""
        xids = [self.send(OPS['get'], text(path) + b'\0') for _ in range(int(count))]
        return str(sum(len(self.reply(xid)[1].data()) for xid in xids))

    def ls(self, path, watch=''): return ' '.join(sorted(self.ask(OPS['ls'], text(path) + bytes([watch != ''])).texts()))

    def exists(self, path, watch=''):
        self.ask(OPS['exists'], text(path) + bytes([watch != '']))
        return 'yes'

    def stat(self, path, field): return str(self.ask(OPS['exists'], text(path) + b'\0').stat()[field])
    def ephemerals(self): return ' '.join(sorted(self.ask(GET_EPHEMERALS, text('/')).texts())) or 'none'
    def sync(self): return self.ask(OPS['sync'], text('/')).text()

    def ping(self):
        self.ask(PING, xid=-2)
        return 'pong'

    def create(self, path, value='', mode='persistent'):
        return self.ask(OPS['create'], text(path) + text(value) + OPEN + number(MODES[mode])).text()

    def set(self, path, value, version='-1'):
        return str(self.ask(OPS['set'], text(path) + text(value) + number(int(version))).stat()['version'])

    def auth(self, scheme, credentials=''):
        self.ask(AUTH, number(0) + text(scheme) + text(credentials), -4)
        return 'done'

    def sasl_token(self, token=''): return self.ask(SASL, text(token)).text()

    def sasl(self, user, password, acts_as=''):
        """Authenticates by DIGEST-MD5 (RFC 2831)."""
        def md5(*parts): return hashlib.md5(b':'.join(p if isinstance(p, bytes) else p.encode() for p in parts))
        realm, uri, nonce = 'zk-sasl-md5', 'zookeeper/zk-sasl-md5', re.search('nonce="([^"]*)"', self.sasl_token())[1]
        secret = md5(md5(user, realm, password).digest(), nonce, 'ours', acts_as or user).hexdigest()
        def proof(method): return md5(secret, nonce, '00000001', 'ours', 'auth', md5(method, uri).hexdigest()).hexdigest()
        answer = self.sasl_token(
            'charset=utf-8,username="%s",realm="%s",nonce="%s",nc=00000001,cnonce="ours",digest-uri="%s",response=%s,qop=auth,'
            'authzid="%s"' % (user, realm, nonce, uri, proof('AUTHENTICATE'), acts_as or user))
        return 'done' if answer == 'rspauth=' + proof('') else answer

    def sasl_and_leave(self):
        """Hangs up while the server checks the first token."""
        self.send(SASL, text(''))
        return self.drop()

    def ids(self):
        reply = self.ask(WHO_AM_I)
        return ' '.join('%s:%s' % (reply.text(), reply.text()) for _ in range(reply.take('i')[0]))

    def restrict(self, path, scheme, who):
        """Only these may do anything with it."""
        self.ask(OPS['set_acl'], text(path) + number(1) + number(31) + text(scheme) + text(who) + number(-1))
        return 'done'

    def delete(self, path, version='-1'):
        self.ask(OPS['delete'], text(path) + number(int(version)))
        return 'done'

    def set_large(self, path, size): return self.set(path, 'x' * int(size))

    def put_file(self, op, path, file):
        """Creates or sets a znode with the content of a file, and sends a read right behind. Returns the hash of what it read."""
        with open(file, 'rb') as source:
            write = self.send(OPS[op], text(path) + data(source.read()) + (OPEN + number(0) if op == 'create' else number(-1)))
        read = self.send(OPS['get'], text(path) + b'\0')
        error, content = self.reply(write)[0], self.reply(read)[1]
        if error:
            raise LookupError(error)
        return hashlib.sha256(content.data()).hexdigest()

    def digest(self, path): return hashlib.sha256(self.ask(OPS['get'], text(path) + b'\0').data()).hexdigest()
    def count(self, path): return str(self.ask(OPS['ls'], text(path) + b'\0').take('i')[0])

    def multi(self, op, operations):
        """Returns the reader of the results. The operations are pairs of an opcode and a body."""
        def head(its, done): return number(its) + bytes([done]) + number(-1)
        return self.ask(op, b''.join(head(its, 0) + body for its, body in operations) + head(-1, 1))

    def create_many(self, prefix, count, size='0'):
        """Creates the znodes in one multi. As in client libraries, the first error among the results is raised."""
        rest = text('x' * int(size)) + OPEN + number(0)
        reply = self.multi(MULTI, [(OPS['create'], text(prefix + str(i)) + rest) for i in range(int(count))])
        while not (result := reply.take('i?i'))[1]:
            if result[0] != -1:
                reply.text()
            elif reply.take('i')[0]:
                raise LookupError(result[2])
        return 'done'

    def set_many(self, path, count):
        """Writes a znode several times in one multi."""
        self.multi(MULTI, [(OPS['set'], text(path) + text('many') + number(-1))] * int(count))
        return 'done'

    def begin_creates(self, prefix, count):
        """The answer to a ping overtakes the writes, and shows that the server has them."""
        self.begun = [self.send(OPS['create'], text(prefix + str(i)) + text('') + OPEN + number(0)) for i in range(int(count))]
        return self.ping()

    def end_creates(self): return str(sum(self.reply(xid)[0] == 0 for xid in self.begun))

    def create_and_get(self, created, read):
        """The read arrives together with the write, so the server answers it while it applies the write's entry."""
        self.socket.sendall(data(number(self.xid + 1) + number(OPS['create']) + text(created) + text('') + OPEN + number(0)) +
                            data(number(self.xid + 2) + number(OPS['get']) + text(read) + b'\0'))
        self.xid += 2
        self.reply(self.xid - 1)
        return self.reply(self.xid)[1].text()

    def get_many(self, path, count):
        """Reads a znode many times in one multiRead, and returns the size of the reply in MiB."""
        return str(len(self.multi(MULTI_READ, [(OPS['get'], text(path) + b'\0')] * int(count)).frame) >> 20)

    def raw(self, hexadecimal):
        self.socket.sendall(bytes.fromhex(hexadecimal))
        return self.closed()

    def event(self):
        """The next one, waited for."""
        while not self.events:
            reply = self.frame()
            if reply.take('iqi')[0] != -1:
                raise ValueError('a reply to nothing')
            kind, _ = reply.take('ii')
            self.events.append('%s %s' % (EVENTS[kind], reply.text()))
        return self.events.pop(0)

    def events_so_far(self):
        """What came without waiting; a round trip, so that nothing is on its way."""
        self.reply(self.send(OPS['exists'], text('/') + b'\0'))  # The client may have no right to the root.
        events, self.events = self.events, []
        return ', '.join(events) or 'none'

    def watch(self, path, mode='0'):
        return str(self.ask(ADD_WATCH, text(path) + number(int(mode))).take('i')[0])

    def watch_again(self, kind, path):
        """setWatches: `data`, `exist` or `child`, with the newest zxid that the client knows."""
        lists = b''.join(texts([path] if kind == its else []) for its in ('data', 'exist', 'child'))
        self.ask(SET_WATCHES, long(self.seen) + lists, -8)
        return 'done'

    def close(self):
        self.ask(CLOSE)
        return 'closed' if not self.socket.recv(1) else 'open'

    def drop(self):
        self.socket.close()
        self.socket = None
        return 'done'

    def closed(self):
        """Waits until the server hangs up."""
        try:
            while True:
                self.frame()
        except ConnectionError:
            return 'closed'


def main():
    client = Client()
    for line in sys.stdin:
        command, *arguments = line.rstrip('\n').split('\t')
        try:
            answer = getattr(client, command)(*arguments)
        except LookupError as error:
            answer = 'error %s' % error
        except (OSError, ValueError) as error:
            answer = 'broken: %s' % error
        print(answer.replace('\n', '\\n'), flush=True)


if __name__ == '__main__':
    main()
