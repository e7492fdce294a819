"""Prints a line for each long-running recipe under each disturbance: the cell, a tab, and the outcome.

A column has its own replica and two mounts. The recipes reach their directories on the mount `a`, through the symlink
`current`. After the disturbance, the mount `b` makes the change that each recipe waits for."""
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

WORK = Path(sys.argv[1])
PROGRAM = shutil.copy(Path(os.environ['PACT_BIN']) / 'pactfs-recipes', WORK)  # Any user can run this copy.


class Row(NamedTuple):
    """The texts are shell commands. $D is the recipe's directory, and $O is a local file."""
    kind: str
    arguments: str
    prepare: str
    is_ready: str
    change: str
    has_heard: str = 'grep -q new $O'


def waiter(arguments):
    return Row('place', f'{arguments} /bin/echo new', 'mkdir $D/{seq}-write-holder', 'ls -d $D/0000000001-*', 'rmdir $D/*-holder')


def reader(kind, arguments):
    return Row(kind, arguments, 'echo old >$D/f', 'grep -q old $O', 'echo new >$D/f')


def worker(name):
    return Row('path', f'{name} $D work /bin/cat', 'echo old | pactfs-work-queue $D put',
               'grep -q old $O && ! ls $D/claims/* && ! grep . $D/claims/.pact/locks', 'echo new | pactfs-work-queue $D put')


ROWS = [
    reader('path', 'config-reload $D/f /bin/cat $D/f'),
    reader('path', 'config-reload $D/. /bin/cat $D/f'),
    reader('render', 'config-render --settle 0.1 $D $O /bin/cat f'),
    reader('path', 'service-discovery $D $O'),
    reader('path', 'service-registry $D watch'),
    Row('service', 'service-registry $D run web new /bin/sleep 1000', ':', 'grep new $D/web', 'rm -f $D/web', 'grep new $D/web'),
    Row('path', 'group-membership $D watch', 'mkdir $D/old', 'grep -q old $O', 'mkdir $D/new'),
    worker('work-queue'),
    worker('priority-queue'),
    Row('path', 'barrier $D/b wait', 'mkdir $D/b', 'grep -q poll /proc/$P/stack', 'rmdir $D/b', '! test -e /proc/$P/fd/1'),
    Row('vote', 'two-phase-commit $D vote me yes', 'mkdir $D/votes $D/coordinator', 'grep yes $D/votes/me && grep -q poll /proc/$P/stack',
        'ln -s commit $D/decision', 'grep -q commit $O'),
    Row('place', 'two-phase-commit $D coordinate 1', ':', 'test -d $D/votes && grep -q poll /proc/$P/stack', 'echo yes >$D/votes/other',
        'grep -q commit $O'),
    Row('place', 'double-barrier $D 2 /bin/echo new', ':', 'ls -d $D/*', 'mkdir $D/other'),
    waiter('queue-lock $D'),
    waiter('shared-lock $D read'),
    waiter('semaphore $D 1'),
    waiter('leader-election $D'),
]


def wait_until(what, condition):
    deadline, pause = time.monotonic() + int(os.environ.get('PATIENCE', 60)), 0.01
    while not condition():
        assert time.monotonic() < deadline, f'waited in vain until {what}'
        time.sleep(pause)
        pause = min(2 * pause, 0.2)


def succeeds(command, **variables):
    return subprocess.run(['sh', '-c', command], env=os.environ | variables, capture_output=True, check=False).returncode == 0


class Cell:
    def __init__(self, scene, number, row):
        self.scene, self.name, self.row, self.process = scene, str(number), row, None
        self.out, self.said = scene.top / f'{number}.out', scene.top / f'{number}.said'

    def run(self, command, version='current'):
        return succeeds(command, D=self.scene.b / version / self.name, O=self.out, P=str(self.process and self.process.pid))

    def start(self, before, is_relative):
        directory = Path('.' if is_relative else self.scene.a) / 'current' / self.name
        words = self.row.arguments.replace('$D', str(directory)).replace('$O', str(self.out)).split()
        with open(self.out, 'a') as out, open(self.said, 'a') as said:
            self.process = subprocess.Popen([*before, PROGRAM, *words], stdin=subprocess.DEVNULL, stdout=out, stderr=said, env={},
                                            cwd=self.scene.a if is_relative else '/', start_new_session=True)

    def expect_end(self):
        wait_until('the recipe ends', lambda: self.process.poll() is not None)
        assert self.process.returncode == 1, f'the status is {self.process.returncode}'
        assert self.said.read_text().startswith(self.row.arguments.split()[0] + ': '), 'no cause is named'
        assert 'new' not in self.out.read_text(), 'the job has run'
        return 'ends with the cause'

    def expect_change(self):
        wait_until('the recipe acts', lambda: self.run(self.row.has_heard))
        assert not self.process.poll(), f'the status is {self.process.returncode}'
        return 'goes on'


class Scene:
    def __init__(self, number, options):
        self.top, self.options, self.port = WORK / f'scene{number}', options, int(os.environ['FIRST_PORT']) + number
        self.a, self.b, self.processes = self.top / 'a', self.top / 'b', {}
        self.cells = [Cell(self, *each) for each in enumerate(ROWS)]
        for path in self.a, self.b:
            path.mkdir(parents=True)
        self.start_replica()
        self.mount('b')
        self.mount('a')

    def spawn(self, name, *words):
        with open(f'{self.top}-{name}.log', 'a') as log:
            self.processes[name] = subprocess.Popen(words, stderr=log, start_new_session=True)

    def stop(self, name, number=signal.SIGTERM):
        self.processes[name].send_signal(number)
        self.processes.pop(name).wait()

    def start_replica(self):
        self.spawn('replica', 'pactd', '--id', '1', '--data', self.top / 'data', '--ensemble', f'1=127.0.0.1:0:{self.port}')

    def mount(self, name):
        self.spawn(name, 'pactfs', '-f', f'127.0.0.1:{self.port}', self.top / name, '-o', self.options if name == 'a' else LONG_SESSION)
        self.sync(name)

    def sync(self, name):
        wait_until('the mount answers', lambda: succeeds(f'sync {self.top / name}/.pact'))

    def worker(self):
        pid = self.processes['a'].pid
        return int(Path(f'/proc/{pid}/task/{pid}/children').read_text().split()[0])

    def prepare(self, version):
        for cell in self.cells:
            assert cell.run(f'mkdir -p $D && {cell.row.prepare}', version)

    def signal_recipes(self, number):
        for cell in self.cells:
            if cell.process and cell.process.poll() is None:
                cell.process.send_signal(number)


# --- the columns ---

def switch_link(scene):
    scene.prepare('v2')
    (scene.b / 'next').symlink_to('v2')
    (scene.b / 'next').rename(scene.b / 'current')


def replace_directory(scene):
    scene.prepare('v2')
    (scene.b / 'v1').rename(scene.b / 'old')
    (scene.b / 'v2').rename(scene.b / 'v1')


def restart_mount(scene):
    os.open(scene.a, os.O_PATH)  # A mount that is in use raises no IN_UNMOUNT.
    scene.stop('a')
    scene.mount('a')


def kill_mount(scene):
    scene.stop('a', signal.SIGKILL)
    scene.mount('a')


def restart_replica(scene, outage_seconds=0):
    scene.stop('replica')
    time.sleep(outage_seconds)
    scene.start_replica()
    scene.sync('a')
    scene.sync('b')


def lose_session(scene):
    (scene.b / 'alive').mkdir()
    scene.sync('a')
    assert succeeds(f'mkdir {scene.a}/alive/{{ephemeral}}a && sync {scene.b}')
    os.kill(scene.worker(), signal.SIGSTOP)
    wait_until('the session ends', lambda: not (scene.b / 'alive/a').exists())
    os.kill(scene.worker(), signal.SIGCONT)


def overflow(scene):
    """The recipes stay stopped until after the change, so the kernel drops the change's events."""
    scene.signal_recipes(signal.SIGSTOP)
    with open(scene.a / 'v1/x', 'wb', 0) as first, open(scene.a / 'v1/y', 'wb', 0) as second:
        for _ in range(int(Path('/proc/sys/fs/inotify/max_queued_events').read_text()) // 2 + 1):
            first.write(b'x')
            second.write(b'y')


def without(limit):
    return 'unshare', '-Ur', 'sh', '-c', f'echo 0 >/proc/sys/user/{limit} && exec "$@"', 'sh'


LONG_SESSION = 'session_timeout=60s'


class Column(NamedTuple):
    title: str
    disturb: object = lambda scene: None
    ends: str = ''  # The kinds of recipe that cannot go on.
    heal: object = lambda scene: None  # This follows when those have ended.
    before: tuple = ()
    options: str = LONG_SESSION
    is_relative: bool = False


COLUMNS = [
    # The outage outlasts the session by more than the time for which a path may lead nowhere.
    Column('a long outage', lambda scene: restart_replica(scene, 21), 'place', options='session_timeout=8s'),
    Column('a long outage without cached reads', lambda scene: restart_replica(scene, 21), 'place',
           options='session_timeout=8s,consistency=linearizable,op_timeout=4s'),
    Column('a lost session', lose_session, 'place', options='session_timeout=8s'),
    Column('a switched link', switch_link, 'place vote'),
    Column('a replaced directory', replace_directory, 'place vote'),
    Column('a restarted mount', restart_mount, 'place'),
    Column('a restarted mount under the working directory', restart_mount, 'place', is_relative=True),
    Column('a reloaded mount', lambda scene: subprocess.run(['pactfs', '--reload', scene.a], capture_output=True, check=True)),
    Column('a killed mount', kill_mount, 'place'),
    Column('a mount that stays away', lambda scene: scene.stop('a'), 'place vote path', lambda scene: scene.mount('a')),
    Column('a mount that stays dead', lambda scene: scene.stop('a', signal.SIGKILL), 'place vote path render', lambda scene: scene.mount('a')),
    Column('a path that stays away', lambda scene: (scene.b / 'v1').rename(scene.b / 'old'), 'place vote path', switch_link),
    Column('a restarted replica', restart_replica),
    Column('an overflow', overflow),
    Column('no watches', before=without('max_inotify_watches')),
    Column('no inotify', before=without('max_inotify_instances')),
    Column('no root', before=('setpriv', '--reuid=65534', '--regid=65534', '--clear-groups')),
    Column('little memory', options=f'{LONG_SESSION},memory=64k'),
]


def report(column, cell, expect):
    try:
        outcome = expect(cell)
    except AssertionError as error:
        outcome = f'broken: {error}; {cell.said.read_text()[-300:]!r}'
    return f'{column.title}, {cell.row.arguments}\t{outcome}'


def play(number, column):
    if column.before and subprocess.run([*column.before, 'true'], check=False).returncode != 0:
        return [f'{column.title}\tleft out: {column.before[0]} is refused']
    scene = Scene(number, column.options)
    scene.prepare('v1')
    (scene.b / 'current').symlink_to('v1')
    scene.sync('a')
    for cell in scene.cells:
        cell.start(column.before, column.is_relative)
    for cell in scene.cells:
        wait_until(f'{cell.row.arguments} is ready for {column.title}', lambda: cell.run(cell.row.is_ready))
    column.disturb(scene)
    lines = [report(column, cell, Cell.expect_end) for cell in scene.cells if cell.row.kind in column.ends]
    column.heal(scene)
    others = [cell for cell in scene.cells if cell.row.kind not in column.ends]
    for cell in others:
        assert cell.process.poll() is None, f'{column.title} has ended {cell.row.arguments}: {cell.said.read_text()}'
        assert cell.run(cell.row.change)
    scene.sync('a')
    scene.signal_recipes(signal.SIGCONT)
    lines += [report(column, cell, Cell.expect_change) for cell in others]
    scene.signal_recipes(signal.SIGKILL)
    for name in 'a', 'b', 'replica':
        scene.stop(name)
    return lines


def main():
    os.umask(0)
    WORK.chmod(0o755)
    columns = [column for column in COLUMNS if re.search(os.environ.get('COLUMNS_LIKE', ''), column.title)]
    with ThreadPoolExecutor(1 if os.environ.get('PACT_EMULATED') else 5) as pool:
        for lines in pool.map(play, range(len(columns)), columns):
            print(*lines, sep='\n', flush=True)


main()
