"""play.py SERVER REGEX - plays the scenes whose names match. SERVER is `zookeeper`, or a directory with pactd.

It prints a line for each scene: the four counts of clients.HARMS, and the name."""
import contextlib
import functools
import logging
import re
import signal
import sys
import time

from clients import Clients
from ensembles import MEMBERS, Pactd, ZooKeeper


def calm(ensemble, clients):
    clients.watch()
    clients.write()


def stall(where, seconds, ensemble, clients):
    leader = ensemble.await_leader()
    members = {'a follower': [leader % 3 + 1], 'the leader': [leader], 'all members': MEMBERS}[where]
    clients.watch()
    with ensemble.stalled(members):
        clients.write(outage_s=seconds if members == MEMBERS else 0)
        time.sleep(seconds)


def slow_disks(ensemble, clients):
    """The batches outlast the shortest session."""
    clients.watch()
    for step in range(16):
        with ensemble.stalled(MEMBERS):
            if step == 0:
                clients.write(batch=2000, outage_s=9)
            time.sleep(0.5)
        time.sleep(0.01)


def end_member(member, how, ensemble, clients):
    """The member stands still for a moment, so that the writes are under way at its end, however fast the servers are."""
    process = ensemble.processes[member]
    clients.watch()
    process.send_signal(signal.SIGSTOP)
    clients.write()
    time.sleep(0.1)
    process.send_signal(how)
    process.send_signal(signal.SIGCONT)
    process.wait()
    clients.finish()
    ensemble.start(member)
    ensemble.await_leader()


def killed_leader(ensemble, clients):
    end_member(ensemble.await_leader(), signal.SIGKILL, ensemble, clients)


def rolling_restart(ensemble, clients):
    leader = ensemble.await_leader()
    for member in sorted(MEMBERS, key=lambda member: member == leader):
        end_member(member, signal.SIGTERM, ensemble, clients)


NEAR = {'calm': calm,
        **{f'a stall of {seconds} s on {where}': functools.partial(stall, where, seconds)
           for where in ('a follower', 'the leader', 'all members') for seconds in (1, 3, 5)},
        'all syncs take 0.5 s': slow_disks, 'a killed leader': killed_leader, 'a rolling restart': rolling_restart}
FAR = {'a rolling restart, 150 ms apart': rolling_restart}


def play(server, scenes, round_trip_ms):
    with contextlib.ExitStack() as members:
        ensemble = ZooKeeper(members, round_trip_ms) if server == 'zookeeper' else Pactd(server, members, round_trip_ms)
        for name, scene in scenes.items():
            print(f'# {server}: {name}', file=sys.stderr)
            ensemble.await_leader()
            with contextlib.ExitStack() as processes:
                clients = Clients(processes)
                for sends_batches in False, True:  # Beside batches, late events would only measure the processors.
                    clients.sends_batches = sends_batches
                    scene(ensemble, clients)
                    clients.finish()
                print(*clients.count(), name, flush=True)


logging.disable()
for scenes, round_trip_ms in (NEAR, 0), (FAR, 150):
    if chosen := {name: scene for name, scene in scenes.items() if re.search(sys.argv[2], name)}:
        play(sys.argv[1], chosen, round_trip_ms)
