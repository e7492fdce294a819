"""Crowds of ZooKeeper clients for zookeeper_memory.sh. Usage: zookeeper_memory.py CASE PORT [AUTHORITY]

In each case a crowd asks for more memory than the replica has, and another client must still be served.
"""
import concurrent.futures
import socket
import sys

from zookeeper_client import ADD_WATCH, MULTI_READ, OPEN, OPS, Client, data, number, text

MIB = 1 << 20
VALUE = 'x' * (8 * MIB)


def connect():
    client = Client()
    client.tls(*sys.argv[3:])
    client.connect(sys.argv[2])
    client.socket.settimeout(120)
    return client


def slow_crowd(count):
    """The kernel keeps little of what these clients do not read."""
    clients = [connect() for _ in range(count)]
    for client in clients:
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    return clients


def fill(_):
    client = connect()
    client.create('/large', VALUE)
    client.create('/small', 'ok')


def unread_replies(other):
    crowd = slow_crowd(60)
    for client in crowd:
        client.send(OPS['get'], text('/large') + b'\0')
    assert other.get('/small') == 'ok'
    assert other.get('/large') == VALUE


def partial_requests(other):
    """Each client announces a large write, and sends as much as the replica takes at once."""
    crowd = slow_crowd(60)
    for client in crowd:
        client.socket.sendall(number(16 * MIB) + number(1) + number(OPS['set']))
        client.socket.setblocking(False)
    for client in crowd * 16:
        try:
            client.socket.send(bytes(MIB - 1))
        except OSError:  # The socket is full, or the replica has closed it.
            pass
    assert other.get('/small') == 'ok'
    other.set('/large', VALUE)


def unread_events(other):
    """Each client stays below its own limit of 16 MiB."""
    path = '/' + 'n' * 8000
    other.create(path)
    crowd = slow_crowd(16)
    for client in crowd:
        client.ask(ADD_WATCH, text(path) + number(0))
    for _ in range(15):
        for xid in [other.send(OPS['set'], text(path) + text('') + number(-1)) for _ in range(100)]:
            assert other.reply(xid)[0] == 0
    assert other.get('/small') == 'ok'


def replies_between_writes(other):
    """Reads between two writes cannot wait for the client, and these have 40 MiB each."""
    def frame(op, body): return data(number(1) + number(op) + body)
    def head(op, done): return number(op) + bytes([done]) + number(-1)
    write = frame(OPS['set'], text('/small') + text('ok') + number(-1))
    read = frame(MULTI_READ, (head(OPS['get'], 0) + text('/large') + b'\0') * 5 + head(-1, 1))
    client = connect()
    client.socket.sendall(write + read * 7 + write)
    client.socket.recv(1)
    assert other.get('/small') == 'ok'


def diligent_crowd(_):
    """Clients that read and send at once only wait for each other, and lose no connection."""
    def work(client):
        assert client.ask(OPS['get'], text('/large') + b'\0').take('i')[0] == len(VALUE)
        assert client.reply(client.send(OPS['create'], text('no path') + data(bytes(4 * MIB)) + OPEN + number(0)))[0] == -8
    crowd = [connect() for _ in range(10)]
    with concurrent.futures.ThreadPoolExecutor(len(crowd)) as threads:
        list(threads.map(work, crowd))


if __name__ == '__main__':
    globals()[sys.argv[1]](connect())
