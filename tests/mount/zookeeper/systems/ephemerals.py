"""Prints the session, the czxid and the path of each ephemeral znode. The argument is the list of servers."""
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoNodeError


def walk(client, path):
    try:
        children, stat = client.get_children(path or '/', include_data=True)
    except (NoAuthError, NoNodeError):  # Kafka hides its secrets, and deletes its notifications.
        return
    if stat.ephemeralOwner:
        print(hex(stat.ephemeralOwner), hex(stat.czxid), path)
    for name in sorted(children):
        walk(client, f'{path}/{name}')


zookeeper = KazooClient(sys.argv[1])
zookeeper.start(60)
zookeeper.sync('/')
walk(zookeeper, '')
zookeeper.stop()
