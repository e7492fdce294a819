"""burst.py SERVER CLIENTS BYTES - so many kazoo clients each write twice, all at once. It fails unless every write succeeds, each
client's writes keep their order, and no client loses its connection."""
import os
import sys

from kazoo.client import KazooClient

troubles = []
clients = [KazooClient(sys.argv[1], timeout=30) for _ in range(int(sys.argv[2]))]
for client in clients:
    client.start(60)
    client.add_listener(troubles.append)
data = os.urandom(int(sys.argv[3]))
writes = [(client.create_async(f'/burst-{i}', data), client.set_async(f'/burst-{i}', b'last', 0)) for i, client in enumerate(clients)]
for large, small in writes:
    large.get(timeout=300)
    assert small.get(timeout=300).version == 1
assert not troubles, troubles
for client in clients:
    client.stop()
