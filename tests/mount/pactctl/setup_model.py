"""setup_model.py BIN WORK SEED STEPS: the rules of Hosts, Changing replica.key and BACKUPS in pactfs-operations(7).

Every secret that a host has ever had is tried with the replicas' newest public key, as a thief would do it.
"""
import copy
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import time

BIN, WORK, SEED, STEPS = sys.argv[1:]
os.chdir(WORK)
os.umask(0o077)
rng = random.Random(int(SEED))
HOSTS = ['a', 'b', 'c']


def run(host, *words, text=''):
    return subprocess.run([f'{BIN}/pactctl', '--config-dir', host, *words], input=text, capture_output=True, text=True, check=False)


def must(host, *words):
    done = run(host, *words)
    assert done.returncode == 0, (host, words, done.stderr)
    return done


def eventually(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, 'the condition does not come true'
        time.sleep(0.02)


def key_lines(host):
    path = pathlib.Path(host, 'mount.key')
    return path.read_text().splitlines() if path.exists() else [None] * 3


class World:
    def __init__(self):
        self.generation = 0  # of replica.key
        self.entries = {}  # name: (secret, generation)
        self.open = {}  # id: (once, name of the inviter, generation)
        self.lines, self.secrets, self.saved, self.joins = {}, [], None, 0
        must('server', 'init', '127.0.0.1')
        self.start()

    def start(self):
        self.replica = subprocess.Popen([f'{BIN}/pactd', '--config', 'server/pactd.conf'], stderr=subprocess.DEVNULL)
        eventually(lambda: run('server', 'sync').returncode == 0)

    def name_of_secret(self, secret):
        return next((name for name, entry in self.entries.items() if entry == (secret, self.generation)), None)

    def name_of(self, host):
        return self.name_of_secret(key_lines(host)[1])

    def note_new_secret(self, host, name):
        secret = key_lines(host)[1]
        assert secret not in self.secrets, f'{host} has an old secret'
        self.secrets.append(secret)
        self.entries[name] = (secret, self.generation)

    def close_invitations(self, inviter=''):
        self.open = {id_: rest for id_, rest in self.open.items() if rest[1] != inviter and rest[2] == self.generation}

    def invite(self, host):
        once, name = rng.random() < 0.5, self.name_of(host)
        made = json.loads(must(host if name else 'server', '-j', 'invite', *['--once'] * once).stdout)
        self.lines[made['id']] = made['invitation']
        self.open[made['id']] = (once, name, self.generation)

    def join(self, host):
        if not self.open:
            self.invite(host)
        id_, known = rng.choice(list(self.open if rng.random() < 0.7 else self.lines)), self.name_of(host)
        self.joins += 1
        name = known or f'{host}{self.joins}'
        done = run(host, 'join', '--name', name, '-', text=self.lines[id_])
        assert (done.returncode == 0) == bool(known or id_ in self.open), done.stderr
        if done.returncode == 0 and not known:
            self.note_new_secret(host, name)
        if id_ in self.open and self.open[id_][0]:
            del self.open[id_]

    def rekey(self, host):
        if key_lines(host)[1]:
            assert (run(host, 'host', 'rekey').returncode == 0) == bool(self.name_of(host))

    def revoke(self, _):
        if self.entries:
            name = rng.choice(list(self.entries))
            said = must('server', 'host', 'revoke', name).stderr
            del self.entries[name]
            self.close_invitations(name)
            assert all(f'withdraw {id_}\n' in said for id_, (once, _, _) in self.open.items() if not once), said

    def leave(self, host):
        self.entries.pop(self.name_of(host), None)
        must(host, 'leave')

    def change_key(self, absent):
        present = {host: self.name_of(host) for host in HOSTS if host != absent and self.name_of(host)}
        shutil.copy('server/mount.key', 'old.key')
        must('server', 'keygen', '--after', 'server/replica.key', 'next')
        for name in 'replica.key', 'mount.key':
            os.rename(f'next/{name}', f'server/{name}')
        eventually(lambda: run('server', 'health').returncode == 0)
        self.generation += 1
        for host, name in present.items():
            must(host, 'host', 'rekey')
            self.note_new_secret(host, name)
        subprocess.run(['sed', '-i', '/^[0-9a-f]/q', 'server/replica.key'], check=True)
        eventually(lambda: run('server', '-k', 'old.key', 'health').returncode != 0)
        must('server', 'sync')
        self.close_invitations()

    def backup(self, _):
        must('server', 'backup', 'backup')
        self.saved = copy.deepcopy((self.entries, self.open))

    def restore(self, host):
        if not self.saved:
            self.backup(host)
            return
        said = must('server', 'restore', '--again', 'backup').stderr
        entries, invitations = copy.deepcopy(self.saved)
        assert all(f'revoke {name}\n' in said for name in entries.keys() - self.entries.keys()), said
        assert all(f'shuts out the host {name};' in said for name, _ in self.entries.items() - entries.items()), said
        assert all(id_ in said for id_ in invitations.keys() ^ self.open.keys()), said
        self.entries, self.open = entries, invitations
        self.close_invitations()
        assert self.replica.wait() == 0
        self.start()

    def check(self, secrets):
        listed = {json.loads(line)['id'] for line in must('server', '-j', 'invitations').stdout.splitlines()}
        assert listed == set(self.open), (listed, self.open)
        for secret in secrets:
            pathlib.Path('tried.key').write_text(f'pactfs principal key 1\n{secret}\n{key_lines("server")[2]}\n')
            assert (run('server', '-k', 'tried.key', 'status').returncode == 0) == bool(self.name_of_secret(secret))


WEIGHTS = {'invite': 3, 'join': 8, 'rekey': 1, 'revoke': 2, 'leave': 2, 'change_key': 1, 'backup': 1, 'restore': 2}
world = World()
try:
    deck = []  # Each round has every action.
    for step in range(int(STEPS)):
        deck = deck or rng.sample(list(WEIGHTS), counts=WEIGHTS.values(), k=sum(WEIGHTS.values()))
        action, chosen = deck.pop(), rng.choice(HOSTS)
        print('#', step, action, chosen, flush=True)
        getattr(world, action)(chosen)
        world.check(world.secrets if action in ('change_key', 'restore', 'revoke') else world.secrets[-5:])
    world.check(world.secrets)
finally:
    world.replica.terminate()
    world.replica.wait()
