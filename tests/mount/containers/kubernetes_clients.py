"""The programs of kubernetes_clients.yaml. Each exits at its first error, so its container's restarts count the errors."""
import fcntl
import itertools
import os
import random
import subprocess
import sys
import threading
import time


def give_up(reason):
    print(reason, flush=True)
    os._exit(1)


def follow(events, seen):
    for line in events:
        writer, number = line.split()
        if int(number) != seen.get(writer, int(number) - 1) + 1:
            give_up(f'the event for {writer} {number} follows that for {seen[writer]}')
        seen[writer] = int(number)
    give_up('the watch has ended')


def files(node):
    """Holds a lock, creates numbered files, and watches the files of all nodes.

    Each line has the acknowledged number, the milliseconds of that write, and the lowest of the numbers last seen of each node.
    """
    os.makedirs('/pact/load', exist_ok=True)
    os.chdir('/pact/load')
    lock = os.open(f'../held-by-{node}', os.O_WRONLY | os.O_CREAT)
    fcntl.flock(lock, fcntl.LOCK_EX)
    seen = {}
    watch = subprocess.Popen(['inotifywait', '-qm', '-e', 'create', '--format', '%f', '.'], stdout=subprocess.PIPE, text=True)
    threading.Thread(target=follow, args=(watch.stdout, seen), daemon=True).start()
    for number in itertools.count(sum(name.startswith(node) for name in os.listdir())):
        time.sleep(0.2)
        began = time.monotonic()
        with open(f'{node} {number}', 'x') as file:
            print(number, file=file, flush=True)
            os.fsync(file)
        os.fstat(lock)
        print(number, round((time.monotonic() - began) * 1000), min(seen.values()) if len(seen) == 3 else -1, flush=True)


def zookeeper(hosts, certificates=None):
    """Owns an ephemeral znode, and writes to that znode."""
    from kazoo.client import KazooClient, KazooState
    from kazoo.retry import KazooRetry
    tls = {}
    if certificates:
        tls = dict(use_ssl=True, ca=f'{certificates}/ca.crt', certfile=f'{certificates}/tls.crt', keyfile=f'{certificates}/tls.key')
    retry = KazooRetry(max_tries=-1, max_delay=1)
    # Kazoo shuffles the hosts anew for each round. It may then try a lost host twice in a row, which takes the whole timeout.
    hosts = random.sample(hosts.split(','), hosts.count(',') + 1)
    client = KazooClient(hosts, randomize_hosts=False, timeout=20, connection_retry=retry, command_retry=retry, **tls)
    client.start(timeout=120)
    client.add_listener(lambda state: state == KazooState.LOST and give_up('the session has expired'))
    path = client.create('/clients/', ephemeral=True, sequence=True, makepath=True)
    while True:
        client.retry(client.set, path, b'alive')
        time.sleep(1)


{'files': files, 'zookeeper': zookeeper}[sys.argv[1]](*sys.argv[2:])
