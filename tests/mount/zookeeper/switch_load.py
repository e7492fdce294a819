"""switch_load.py SERVERS STOP: three sessions make random changes until the file STOP exists, and print a line for each round.

The exit status is 1 if a session has ended, an acknowledged znode is missing, or a sequence number has come twice.
"""
import concurrent.futures
import contextlib
import logging
import os
import random
import sys
import time

from kazoo import exceptions
from kazoo.client import KazooClient, KazooRetry
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

EXPECTED = (exceptions.ConnectionLoss, exceptions.NoNodeError, exceptions.NodeExistsError, exceptions.NotEmptyError,
            exceptions.NoChildrenForEphemeralsError)
servers, stop = sys.argv[1:]


def change(zk, dice):
    def path(): return '/mixed/' + '/'.join(dice.choices('abé', k=dice.randint(1, 3)))

    def multi():
        transaction = zk.transaction()
        transaction.delete(path())
        transaction.create(path())
        transaction.set_data('/mixed', b'multi')
        transaction.commit()

    dice.choice([lambda: zk.create(path(), dice.choice([None, b'', b'data']), ephemeral=dice.random() < 0.2),
                 lambda: zk.set(path(), dice.randbytes(20)),
                 lambda: zk.set_acls(path(), OPEN_ACL_UNSAFE + [make_acl('ip', f'127.0.0.{dice.randrange(250)}', read=True)]),
                 lambda: zk.delete(path()), multi])()


def work(number):
    dice, made = random.Random(f'{os.environ["PACT_SEED"]} {number}'), []
    zk = KazooClient(servers, 120, connection_retry=KazooRetry(-1, 0.1, 1))
    zk.start(120)
    session = zk.client_id
    zk.ensure_path('/mixed')
    while not os.path.exists(stop):
        with contextlib.suppress(*EXPECTED):
            made.append(zk.create('/made/', sequence=True, makepath=True)[len('/made/'):])
            print(flush=True)
        for _ in range(4):
            with contextlib.suppress(*EXPECTED):
                change(zk, dice)
        time.sleep(0.02)
    assert not set(made) - set(zk.get_children('/made')), 'acknowledged znodes are missing'
    assert zk.client_id == session, 'the session has ended'
    return made


logging.disable()
with concurrent.futures.ThreadPoolExecutor(3) as pool:
    names = sum(pool.map(work, range(3)), [])
assert len(names) == len(set(names)), 'a sequence number has come twice'
