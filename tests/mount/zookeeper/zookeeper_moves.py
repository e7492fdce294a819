"""Clients that change replicas with requests under way: PORT... Ends with SIGTERM, and judges.

Each client sends sequential creates, many at once, with a number of its own in each, and leaves in the middle for another
replica, with its session. What was answered must be there; nothing may be there twice; and what one client has asked for
must be in the order in which it asked, whatever got lost: no request of an older connection comes after one of a newer.
"""
import os
import random
import signal
import sys
import threading

from zookeeper_client import MODES, OPEN, OPS, Client, data, number, text

CLIENTS, BATCH = 4, 20
stop = threading.Event()


class Mover:
    def __init__(self, name, ports):
        self.name, self.ports, self.sent, self.moves, self.lost = name, ports, 0, 0, 0
        self.random = random.Random('%s %s' % (os.environ['PACT_SEED'], name))
        self.answered = {}  # maps each request to the name that it created
        self.client = Client()

    def batch(self):
        """So many creates at once; the answers to some of them, or to all."""
        xids = {}
        for _ in range(BATCH):
            self.sent += 1
            payload = '%s %d' % (self.name, self.sent)
            xids[self.client.send(OPS['create'], text('/moves/n-') + text(payload) + OPEN +
                                  number(MODES['sequential']))] = payload
        heard = self.random.choice((BATCH, self.random.randrange(BATCH)))
        for xid in sorted(xids)[:heard]:
            error, reply = self.client.reply(xid)
            if error:
                raise AssertionError('error %d' % error)
            self.answered[xids[xid]] = reply.text()
        return heard == BATCH

    def run(self):
        while not stop.is_set():
            try:
                self.lost += self.client.connect(self.random.choice(self.ports)) == 'expired'
                self.moves += 1
                while self.batch() and not stop.is_set():
                    pass
            except (OSError, ValueError):  # a replica that is gone, or is not ready
                stop.wait(0.02)


def judge(ports, movers):
    """What is wrong, or what was seen."""
    client = Client()
    client.connect(ports[0])
    client.sync()
    there = {}
    for name in sorted(client.ls('/moves').split()):
        payload = client.get('/moves/' + name)
        if payload in there:
            return 'twice: %s, as %s and %s' % (payload, there[payload], name)
        there[payload] = name
    for mover in movers:
        missing = [it for it, name in mover.answered.items() if there.get(it) != name.split('/')[-1]]
        if missing:
            return 'answered, and not there: %s' % missing[0]
        order = sorted((int(it.split()[1]), name) for it, name in there.items() if it.split()[0] == mover.name)
        for (_, before), (it, after) in zip(order, order[1:]):
            if before > after:
                return '%s: %d came before what was asked for earlier' % (mover.name, it)
    if any(mover.lost for mover in movers):
        return 'a session was lost'
    if not all(mover.answered for mover in movers):
        return 'a client was never answered'
    return 'good: %d creates answered, %d there, %d moves' % (
        sum(len(mover.answered) for mover in movers), len(there), sum(mover.moves for mover in movers))


def main(ports):
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    keeper = Client()
    keeper.connect(ports[0])
    keeper.create('/moves')
    keeper.close()
    movers = [Mover('c%d' % i, ports) for i in range(CLIENTS)]
    threads = [threading.Thread(target=mover.run) for mover in movers]
    for thread in threads:
        thread.start()
    while not stop.wait(1):
        pass
    for thread in threads:
        thread.join()
    said = judge(ports, movers)
    print(said)
    sys.exit(not said.startswith('good'))


if __name__ == '__main__':
    main(sys.argv[1:])
