"""For long_close.sh: long_close.py PORT LEADER_PID. The port is a follower's. Prints what its clients see."""
import os
import signal
import sys

from zookeeper_client import CLOSE, MULTI, OPEN, Client, number, text

EPHEMERALS, AT_ONCE = 8000, 1000
port, leader = sys.argv[1], int(sys.argv[2])


def owner_of(directory):
    client = Client()
    client.connect(port)
    client.create(directory)
    for first in range(0, EPHEMERALS, AT_ONCE):
        creates = (number(1) + b'\0' + number(-1) + text('%s/%d' % (directory, i)) + text('') + OPEN + number(1)
                   for i in range(first, first + AT_ONCE))
        client.ask(MULTI, b''.join(creates) + number(-1) + b'\1' + number(-1))
    return client


def children(directory):
    while True:
        try:
            return int(observer.stat(directory, 'children'))
        except OSError:  # A slow election sends the clients away.
            reconnect(observer)


def reconnect(client):
    while True:
        try:
            return client.connect(port)
        except OSError:
            continue


observer = Client()
observer.connect(port)
owner = owner_of('/closed')
print('before the close:', children('/closed'))
owner.close()
print('when it is answered:', children('/closed'))

owner = owner_of('/interrupted')
observer.ls('/interrupted', 'watch')
owner.send(CLOSE)
observer.frame()  # This is the event of the first deletion.
os.kill(leader, signal.SIGKILL)
print('the session, after the leader died:', reconnect(owner))
while children('/interrupted') > 0:
    observer.sync()
print('the next leader deleted the rest')
