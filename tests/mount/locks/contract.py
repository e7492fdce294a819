"""contract.py WORK - prints a line for each way to lock under each kind of trouble: the cell, a tab, and the outcome.

The old job runs on the mount `a`, which this program starts, and the next holder on the mount `b`, whose host $ON_B
enters. All rows of a column run at once.
The outcome says what has kept the next holder alone, or begins with "broken"."""
import contextlib
import fcntl
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

WORK = Path(sys.argv[1])
HERE = Path(__file__).resolve().parent
RECIPES = HERE.parents[2] / 'examples'
TIMEOUT = '4s'

# This lock of fcntl(2) belongs to the open file, so children inherit it.
FCNTL = '''import fcntl, os, struct, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0))
os.set_inheritable(fd, True)
os.execvp(sys.argv[2], sys.argv[2:])'''

# Each row is a shell command that runs "$@" under the lock $L of a mount, which is $P in the tree. It may fail if the
# lock is taken.
ROWS = {
    'flock': 'exec flock "$L" "$@"',
    'flock 9': 'exec 9>"$L" && flock 9 && exec "$@"',
    'fcntl': 'exec python3 -Sc "$FCNTL" "$L" "$@"',
    '{owner}': 'mkdir "${L%/*}/{owner=$$}lock" && exec "$@"',
    'pactctl lock': f'exec pactctl lock -t {TIMEOUT} "$P" "$@"',
    'pactctl elect': f'exec pactctl elect -t {TIMEOUT} "$P" "$@"',
    'queue-lock': 'exec "$R/queue-lock" "$L" "$@"',
    'shared-lock': 'exec "$R/shared-lock" "$L" write "$@"',
    'semaphore': 'exec "$R/semaphore" "$L" 1 "$@"',
    'leader-election': 'exec "$R/leader-election" "$L" "$@"',
    'group-membership': 'exec "$R/group-membership" "$L" join one "$@"',
    'double-barrier': 'ls "$L" | grep -qv ready || exec "$R/double-barrier" "$L" 1 "$@"',
    'work-queue': 'exec "$R/work-queue" "$L" work "$@"',
    'priority-queue': 'exec "$R/priority-queue" "$L" work "$@"',
    'cron-once': 'exec "$R/cron-once" "$L" "$@"',
}
UNWRAPPED = 'flock', 'flock 9', 'fcntl', '{owner}'
OWN_SESSION = 'pactctl lock', 'pactctl elect'
QUEUES = 'work-queue', 'priority-queue'
GO_ON_AFTERWARDS = *QUEUES, 'double-barrier'  # Any signal ends these recipes.

# The work is done by a child that ignores signals, and also tries to get round the fence with another lock. $O is a
# directory outside the mounts, where a lock shows that a process lives.
OLD_JOB = '''[ ! -e "$O/tries" ] || { [ -e "$O/again" ] && echo again >>"$D/log" && : >"$O/recovered"; exit 1; }
(
    trap '' TERM HUP
    exec 7>"$O/child" && flock 7
    until [ -e "$O/stop" ]; do
        echo old >>"$D/log" || flock "$D/other" sh -c 'echo old >>"$D/log"' ||
            sh -c 'mkdir "$D/{owner=$$}another" && echo old >>"$D/log"'
        echo >>"$O/tries"
        sleep 0.2
    done
) &
exec 8>"$O/job" && flock 8
trap 'echo USR1 >"$O/heard"' USR1
trap 'echo TERM >"$O/heard"; exit 1' TERM
: >"$O/runs"
until [ -e "$O/leave" ]; do sleep 0.2; done
exit 1'''
NEXT_JOB = 'cat "$D/log" >"$O/seen" && echo new >>"$D/log" && : >"$O/next"; exec sleep 1000'


class Broken(Exception):
    pass


def wait_until(what, condition):
    deadline = time.monotonic() + int(os.environ.get('PATIENCE', 60))
    while not condition():
        if time.monotonic() > deadline:
            raise Broken(f'waited in vain until {what}')
        time.sleep(0.05)


def sync(mount):
    return subprocess.run(['sync', WORK / mount / '.pact'], stderr=subprocess.DEVNULL, check=False).returncode == 0


def children(pid):
    return [int(child) for child in Path(f'/proc/{pid}/task/{pid}/children').read_text().split()]


class Mount:
    def __init__(self, servers=os.environ['PACTFS_SERVERS'], timeout=TIMEOUT):
        self.words = ['pactfs', '-f', servers, WORK / 'a', '-o', f'session_timeout={timeout}']
        (WORK / 'a').mkdir(exist_ok=True)
        self.start()

    def start(self):
        with open(WORK / 'a.log', 'a') as log:
            self.process = subprocess.Popen(self.words, stderr=log, start_new_session=True)
        wait_until('the mount answers', lambda: sync('a'))

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait()

    @contextlib.contextmanager
    def expired(self):
        """The mount stands still, and its session has ended."""
        subprocess.run(['mkdir', WORK / 'a/{ephemeral}alive'], check=True)
        sync('b')
        worker = children(self.process.pid)[0]
        os.kill(worker, signal.SIGSTOP)
        wait_until('the session ends', lambda: not (WORK / 'b/alive').exists())
        yield
        os.kill(worker, signal.SIGCONT)


class Cell:
    count = 0

    def __init__(self, row):
        Cell.count += 1
        self.row, self.name, self.outcome, self.started = row, f'cell{Cell.count}', '', []
        self.out, self.there = WORK / self.name, WORK / 'b' / self.name
        self.out.mkdir()
        self.there.mkdir()
        for name in 'log', 'other':
            (self.there / name).touch()
        if row in QUEUES:
            subprocess.run([RECIPES / 'work-queue', self.there / 'lock', 'put'], input=b'', check=True)

    def spawn(self, mount, job, before=(), **options):
        directory = WORK / mount / self.name
        variables = dict(O=self.out, D=directory, L=directory / 'lock', P=f'/{self.name}/lock', R=RECIPES, FCNTL=FCNTL)
        if mount == 'b':
            before = *os.environ['ON_B'].split(), *before
        with open(self.out / 'said', 'a') as said:
            self.started.append(subprocess.Popen([*before, 'sh', '-c', ROWS[self.row], 'sh', 'sh', '-c', job], stdout=said,
                                                 stderr=said, env=os.environ | variables, **{'start_new_session': True} | options))
        return self.started[-1].pid

    def has(self, name):
        return (self.out / name).exists()

    def order(self, name):
        (self.out / name).touch()

    def lives(self, process):
        with open(self.out / process) as file, contextlib.suppress(BlockingIOError):
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            return False
        return True

    def start(self, before=(), mount='a', **options):
        self.wrapper = self.spawn(mount, OLD_JOB, before, **options)
        wait_until('the job runs', lambda: self.has('runs') and self.has('tries'))
        if mount == 'b' or (before and before[0] != 'setsid'):
            self.wrapper = children(self.wrapper)[0]

    def free_turn(self):
        """cron-once runs once in a minute, and a queue leaves a failed item alone for a while."""
        for mark in (*self.there.glob('lock/runs/*'), *self.there.glob('lock/claims/*.pause')):
            with contextlib.suppress(FileNotFoundError):
                mark.rmdir()

    def let_old_job_try(self):
        tries = (self.out / 'tries').stat().st_size
        wait_until('the old job has tried again', lambda: not self.lives('child') or (self.out / 'tries').stat().st_size > tries + 1)

    def end_old_job(self):
        self.order('leave')
        self.order('stop')

    def expect_told(self):
        if self.row not in UNWRAPPED:
            wait_until('the job is ended', lambda: not self.lives('job'))

    def expect_alone(self, keeps=False, mount='b'):
        self.spawn(mount, NEXT_JOB, LOOP)
        if keeps:
            self.let_old_job_try()
            if self.has('next') or not self.lives('child'):
                raise Broken('the old job has not kept the lock')
            self.end_old_job()
        wait_until('the next holder runs', lambda: self.free_turn() or self.has('next'))
        self.let_old_job_try()
        if self.row not in UNWRAPPED:
            wait_until('the child is ended', lambda: not self.lives('child'))
        sync('b')
        log, seen = (self.there / 'log').read_text(), (self.out / 'seen').read_text()
        if log != seen + 'new\n' or not seen:
            raise Broken(f'the next holder has read {len(seen)} bytes, and the log goes on with {log[len(seen):]!r}')
        self.outcome = 'kept' if keeps else 'fenced' if self.lives('child') else 'ended'

    def expect_recovery(self):
        self.kill(self.started.pop(), signal.SIGTERM)
        self.order('again')
        self.end_old_job()
        wait_until('the loop works again', lambda: self.free_turn() or self.has('recovered'))
        self.outcome += ', recovers'

    @staticmethod
    def kill(process, number=signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)
        process.wait()


LOOP = 'sh', '-c', 'while :; do "$@"; sleep 0.3; done', 'sh'
GATED_LOOP = 'sh', '-c', 'while :; do "$@"; until sleep 0.3 && [ -e "$O/again" ]; do :; done; done', 'sh'
CONTAINER = 'unshare', '--pid', '--fork', '--kill-child'
INHERITED = 'flock', 'flock 9', 'fcntl'


def each(cells, step):
    def guarded(cell):
        try:
            if not cell.outcome.startswith('broken'):
                step(cell)
        except Broken as broken:
            cell.outcome = f'broken: {broken}; {(cell.out / "said").read_text()[-300:]!r}'
    with ThreadPoolExecutor(len(cells)) as pool:
        list(pool.map(guarded, cells))


# --- the columns ---

def signalled(number):
    def step(cell):
        cell.start()
        os.kill(cell.wrapper, number)
        heard = 'TERM' if cell.row in GO_ON_AFTERWARDS else number.name[3:]
        if number != signal.SIGKILL and cell.row not in UNWRAPPED:
            wait_until(f'the job gets {heard}', lambda: cell.has('heard') and (cell.out / 'heard').read_text().strip() == heard)
        if number == signal.SIGUSR1:
            cell.end_old_job()
            cell.outcome = f'the job gets {heard}'
        else:
            cell.expect_alone(keeps=cell.row in INHERITED)
    return lambda cells, mount: each(cells, step)


def hangup(cells, _):
    def step(cell):
        terminal, line = os.openpty()
        cell.start(('setsid', '--ctty'), stdin=line, start_new_session=False)
        os.close(line)
        os.close(terminal)
        cell.expect_alone(keeps=cell.row in INHERITED)
    each(cells, step)


def orphan(cells, _):
    def step(cell):
        cell.start()
        cell.order('leave')
        if cell.row in QUEUES:  # The worker would compete for the item.
            wait_until('the child is ended', lambda: not cell.lives('child'))
            os.kill(cell.wrapper, signal.SIGTERM)
        cell.expect_alone(keeps=cell.row in (*INHERITED, 'cron-once'))
    each(cells, step)


def lose_sessions(cells, mount, before):
    def signal_pactctl(number):
        each(cells, lambda cell: cell.row in OWN_SESSION and os.kill(cell.wrapper, number))
    each(cells, lambda cell: cell.start(before))
    signal_pactctl(signal.SIGSTOP)
    with mount.expired():
        each(cells, lambda cell: cell.row in UNWRAPPED or cell.row in CLOSE_IN_MOUNT or cell.expect_told())
    each(cells, Cell.expect_alone)
    signal_pactctl(signal.SIGCONT)


# These jobs have a file of the mount open, so their exit waits for the mount.
CLOSE_IN_MOUNT = *QUEUES, 'cron-once'


def lost_session(cells, mount):
    lose_sessions(cells, mount, GATED_LOOP)
    each(cells, Cell.expect_recovery)


def restarted(number):
    def column(cells, mount):
        each(cells, lambda cell: cell.start(GATED_LOOP))
        mount.stop(number)
        mount.start()
        each(cells, lambda cell: cell.expect_alone(keeps=cell.row in OWN_SESSION))
        each(cells, Cell.expect_recovery)
    return column


def lagging(cells, mount):
    """The next holder's mount gets each change late."""
    def step(cell):
        cell.start(mount='b')
        (WORK / 'a' / cell.name / 'log').read_text()
        if cell.row in QUEUES:
            os.kill(cell.wrapper, signal.SIGTERM)
        cell.expect_alone(keeps=cell.row not in QUEUES, mount='a')
        cell.outcome = 'fresh'
    port = os.environ['PACTFS_SERVERS'].split(':')[1]
    with subprocess.Popen([sys.executable, HERE.parent / 'support/slow_link.py', port, '100000000', '600'], stdout=subprocess.PIPE) as link:
        mount.stop()
        mount.words[2], mount.words[-1] = f'127.0.0.1:{int(link.stdout.readline())}', 'session_timeout=60s'
        mount.start()
        each(cells, step)
        mount.stop()
        link.kill()


COLUMNS = {
    'SIGTERM': signalled(signal.SIGTERM),
    'SIGKILL': signalled(signal.SIGKILL),
    'SIGUSR1': signalled(signal.SIGUSR1),
    'hangup': hangup,
    'orphan': orphan,
    'lost session': lost_session,
    'restart by SIGTERM': restarted(signal.SIGTERM),
    'restart by SIGKILL': restarted(signal.SIGKILL),
    'lagging mount': lagging,
    'pid 1': lambda cells, mount: lose_sessions(cells, mount, CONTAINER),
}


def main():
    for title, column in COLUMNS.items():
        if not re.search(os.environ.get('COLUMNS_LIKE', ''), title):
            continue
        cells = [Cell(row) for row in ROWS if title != 'SIGUSR1' or row not in UNWRAPPED]
        mount = Mount()
        column(cells, mount)
        for cell in cells:
            print(f'{title}, {cell.row}\t{cell.outcome or "broken: no outcome"}', flush=True)
            cell.end_old_job()
            for process in cell.started:
                cell.kill(process)
        mount.stop()


main()
