"""outage_waits.py CASE MOUNT OTHER-MOUNT PID-OF-THE-MOUNT PID-OF-THE-LINK COMMAND-OF-THE-LINK... - one case of outage_waits.sh."""
import contextlib
import errno
import fcntl
import os
import signal
import subprocess
import sys
import time
from os import O_APPEND, O_RDONLY, O_RDWR, O_SYNC, O_TRUNC, O_WRONLY
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../files/fsx'))
from calls import catch_up, get, outcome, put
from process import Process, comes_true

HERE, THERE, SUPERVISOR, LINK = Path(sys.argv[2]), Path(sys.argv[3]), int(sys.argv[4]), int(sys.argv[5])
TRY_LOCK = fcntl.LOCK_EX | fcntl.LOCK_NB
EXPECTATION_S = 3.1  # The mount expects the kernel's repetition of a call for at most three seconds.
RECENT_S = 0.3  # The mount remembers a move, or that a thread has read a symlink, for 250 ms.
NOBODY = 65534
new_links = []


def session(key):
    return dict(line.split(' ', 1) for line in get(HERE / '.pact/session').decode().splitlines())[key]


def await_session(key, value):
    assert comes_true(lambda: session(key) == str(value)), f'{key} is {session(key)}, not {value}'


def cut_link():
    os.kill(new_links[-1].pid if new_links else LINK, signal.SIGKILL)
    assert comes_true(lambda: session('state') != 'connected')


def await_refusals():
    """Returns when the outage has lasted two seconds."""
    await_session('stale', 1)


def restore_link():
    new_links.append(subprocess.Popen(sys.argv[6:], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
    await_session('state', 'connected')


def make_files(*names):
    for name in names:
        put(THERE / name, b'old')
    catch_up(HERE)


def replace(name):
    put(THERE / 'next', b'other')
    os.rename(THERE / 'next', THERE / name)


def committed(name):
    catch_up(THERE)
    return get(THERE / name)


def open_checked(path, flags):
    fd = os.open(path, flags)
    os.fsync(fd)
    return fd


class Call:
    """A call in a process and a process group of its own. It is made on a path, or on a descriptor with these flags."""

    def __init__(self, name, flags, function, *arguments):
        self.name, self.function, self.arguments = name, function, arguments
        self.process = Process()
        self.process(os.setsid)
        self.target = HERE / name if flags is None else self.process(open_checked, HERE / name, flags)

    def begin(self):
        self.process.begin(self.function, self.target, *self.arguments)

    def waits(self):
        return not self.process.answers.poll()

    def error(self):
        result = outcome(self.process.result)
        return result if isinstance(result, str) else None


def begin_all(*calls):
    """Returns when in_flight counts all the calls."""
    before = int(session('in_flight'))
    for call in calls:
        call.begin()
    assert comes_true(lambda: int(session('in_flight')) >= before + len(calls) or not all(map(Call.waits, calls)))
    assert_waiting(calls)


def assert_waiting(calls):
    for call in calls:
        assert call.waits(), f'{call.name} has ended with {call.error()}'


def write_synced(fd):
    os.write(fd, b'new')
    os.fsync(fd)


def open_and_write(path):
    write_synced(os.open(path, O_RDWR))


def transact(path):
    fd = os.open(HERE / '.pact/txn', O_RDWR)
    os.write(fd, f'set {path.name} new\n'.encode())
    assert b'done at' in os.read(fd, 100)


# Each row has the file's content afterwards, and then the arguments of a Call.
CHANGES = {
    'rewrite': (b'new', None, put, b'new'),
    'open_append': (b'oldnew', None, put, b'new', O_APPEND),
    'open_update': (b'new', None, open_and_write),
    'write': (b'new', O_WRONLY, write_synced),
    'append': (b'oldnew', O_WRONLY | O_APPEND, os.write, b'new'),
    'write_sync': (b'new', O_WRONLY | O_SYNC, os.write, b'new'),
    'fsync': (b'old', O_WRONLY, os.fsync),
    'truncate': (b'o', None, os.truncate, 1),
    'chmod': (b'old', None, os.chmod, 0o600),
    'setxattr': (b'old', None, os.setxattr, 'user.a', b'b'),
    'flock': (b'old', O_RDONLY, fcntl.flock, fcntl.LOCK_EX),
    'setlk': (b'old', O_RDWR, fcntl.lockf, TRY_LOCK),
    'transaction': (b'new', None, transact),
}


def prepare_changes(suffix):
    make_files(*(f'{name}.{suffix}' for name in CHANGES))
    return [Call(f'{name}.{suffix}', *row[1:]) for name, row in CHANGES.items()]


def assert_done(calls):
    for call in calls:
        assert (error := call.error()) is None, f'{call.name}: {error}'
        assert committed(call.name) == CHANGES[call.name.split('.')[0]][0], call.name


def write_and_close(fd):
    os.write(fd, b'new')
    os.close(fd)


def link_down():
    make_files('write.close', 'cached')
    early, late = prepare_changes('early'), prepare_changes('late')
    early.append(Call('write.close', O_WRONLY, write_and_close))
    cut_link()
    begin_all(*early)
    assert outcome(os.mkdir, HERE / 'refused') == 'EROFS'  # It must not wait for the commit of the close.
    begin_all(*late)
    assert outcome(put, HERE / 'refused', b'') == outcome(os.chmod, HERE, 0o755) == 'EROFS'
    assert outcome(catch_up, HERE) == 'ETIMEDOUT'
    assert get(HERE / 'cached') == b'old' and 'cached' in os.listdir(HERE)
    assert comes_true(lambda: b'writes wait' in get(f'{HERE}.log'))
    assert_waiting(early + late)
    restore_link()
    assert_done(early + late)
    assert os.stat(THERE / 'chmod.late').st_mode & 0o777 == 0o600 and os.getxattr(THERE / 'setxattr.late', 'user.a') == b'b'
    assert outcome(fcntl.flock, os.open(THERE / 'flock.late', O_RDONLY), TRY_LOCK) == 'EAGAIN'
    await_session('in_flight', 0)


def fail_at_interrupt():
    def handler(*_):
        raise InterruptedError(errno.EINTR, 'interrupted')
    signal.signal(signal.SIGINT, handler)


def rewriter(name, flags):
    """Returns the write that follows an open with these flags. Without O_TRUNC, ftruncate(2) empties the file later."""
    call = Call(name, None, os.write, b'new')
    call.process(fail_at_interrupt)
    call.target = call.process(os.open, call.target, O_WRONLY | flags)
    return call


def interrupted_rewrites():
    """The writers close their files only after a reload, and after the timer has committed a later write."""
    flags = {'closed': O_TRUNC, 'appended': O_TRUNC | O_APPEND, 'cut': 0, 'repeated': O_TRUNC, 'redirected': O_TRUNC}
    make_files(*flags, 'later')
    calls = {name: rewriter(name, its) for name, its in flags.items()}
    shell = calls['redirected'].process
    calls['redirected'].process = Process(shell)
    calls['cut'].process(os.ftruncate, calls['cut'].target, 0)  # Its commit is due only when writes wait.
    cut_link()
    await_refusals()
    begin_all(*calls.values())
    command = calls.pop('redirected')
    command.process.kill(signal.SIGTERM)
    for call in calls.values():
        os.kill(call.process.pid, signal.SIGINT)
        assert call.error() == 'EINTR', call.name
    restore_link()
    subprocess.run([f'{os.environ["PACT_BIN"]}/pactfs', '--reload', HERE], check=True)
    os.write(os.open(HERE / 'later', O_WRONLY), b'new')
    assert comes_true(lambda: committed('later') == b'new')
    calls['repeated'].process(os.write, calls['repeated'].target, b'new')
    closes = {name: outcome(call.process, os.close, call.target) for name, call in calls.items()}
    closes['redirected'] = outcome(shell, os.close, command.target)
    results = {name: (closes[name], committed(name)) for name in flags}
    assert results == dict.fromkeys(flags, ('EIO', b'old')) | {'repeated': (None, b'new')}, results


def set_quota(text):
    """Returns the call, whose open has emptied the quota's buffer."""
    call = Call('.pact/quota', None, os.write, text)
    call.target = call.process(os.open, call.target, O_WRONLY | O_TRUNC)
    return call


def quota_writes():
    """A write that paused could be interrupted, and the close would then lift the quota."""
    make_files('used')
    low = set_quota(b'bytes 2')
    cut_link()
    restore_link()
    low.begin()
    assert low.error() == 'EDQUOT'
    assert outcome(low.process, os.close, low.target) == 'EDQUOT'
    fitting = set_quota(b'bytes 3')
    os.kill(new_links[-1].pid, signal.SIGSTOP)
    assert comes_true(lambda: b'State:\tT' in get(f'/proc/{new_links[-1].pid}/status'))
    fitting.begin()
    assert comes_true(lambda: not fitting.waits()) and fitting.error() is None
    cut_link()
    restore_link()
    fitting.process(os.close, fitting.target)
    assert committed('.pact/quota').split() == b'bytes 3 nodes 0'.split()


def write_until(fd, sign):
    while not sign.exists():
        os.pwrite(fd, b'new', 0)
    os.close(fd)


def link_silent():
    """The early calls begin before the mount notices anything. The busy writer meets the moment at which it does."""
    sign = Path(f'{HERE}.over')
    make_files('write.busy')
    early, late = prepare_changes('early'), prepare_changes('late')
    early.append(Call('write.busy', O_WRONLY, write_until, sign))
    os.kill(LINK, signal.SIGSTOP)
    assert comes_true(lambda: b'State:\tT' in get(f'/proc/{LINK}/status'))
    for call in early:
        call.begin()
    await_refusals()
    begin_all(*late)
    assert_waiting(early)
    sign.touch()
    os.kill(LINK, signal.SIGCONT)
    assert_done(early + late)


def do_nothing(*_):
    pass


def raise_error(*_):
    raise OSError(errno.EINTR, 'a signal has come')


def signals():
    calls = prepare_changes('killed')
    make_files('handled', 'lock')
    handled, locker = Call('handled', None, put, b'new'), Call('lock', O_RDONLY, fcntl.flock, fcntl.LOCK_EX)
    cut_link()
    await_refusals()
    handled.process(signal.signal, signal.SIGUSR1, do_nothing)
    locker.process(signal.signal, signal.SIGUSR1, raise_error)
    begin_all(handled, locker, *calls)
    for call in handled, locker:
        os.kill(call.process.pid, signal.SIGUSR1)
    assert locker.error() == 'EINTR'
    for call in calls:
        os.kill(call.process.pid, signal.SIGTERM)
    await_session('in_flight', 1)
    assert handled.waits()
    os.kill(SUPERVISOR, signal.SIGTERM)
    assert handled.error()


def meets_changes():
    for name in 'opened', 'changed':
        os.symlink('first', THERE / name)
    make_files('log', 'data', 'lock', 'first', 'second', 'third')
    calls = (Call('log', None, put, b'new', O_APPEND), Call('data', None, open_and_write), Call('opened', None, put, b'new'),
             Call('changed', None, os.truncate, 1))
    locker = Call('lock', O_RDONLY, fcntl.flock, TRY_LOCK)
    cut_link()
    replace('log')
    replace('data')
    for name, target in ('opened', 'second'), ('changed', 'third'):
        os.unlink(THERE / name)
        os.symlink(target, THERE / name)
    fcntl.flock(os.open(THERE / 'lock', O_RDONLY), fcntl.LOCK_EX)
    begin_all(locker, *calls)
    await_refusals()
    restore_link()
    assert [call.error() for call in calls] == [None] * len(calls)
    assert locker.error() == 'EAGAIN'
    assert [committed(name) for name in ('log', 'data', 'first', 'second', 'third')] == [b'othernew', b'newer', b'old', b'new', b'o']


def detour(name):
    """Returns a path to the file that leads through the other mount, which can then hold the kernel up."""
    os.symlink(HERE / name, THERE / f'{name}.detour')
    return THERE / f'{name}.detour'


@contextlib.contextmanager
def detours_blocked():
    worker = int(os.environ['OTHER_WORKER'])
    os.kill(worker, signal.SIGSTOP)
    try:
        assert comes_true(lambda: b'State:\tT' in get(f'/proc/{worker}/status'))
        yield
    finally:
        os.kill(worker, signal.SIGCONT)


def two_outages():
    """The first reconnect makes the kernel repeat the waiting calls. The repetitions arrive late, in the second outage.
    An open whose first commit checks the path may need no repetition."""
    names = [f'{name}.twice' for name in ('rewrite', 'open_append', 'open_update')]
    make_files('unrelated', *names)
    calls = [Call(name, *CHANGES[name.split('.')[0]][1:]) for name in names]
    for call in calls:
        call.target = detour(call.name)
    cut_link()
    await_refusals()
    begin_all(*calls)
    with detours_blocked():
        restore_link()
        await_session('in_flight', 0)
        cut_link()
        time.sleep(EXPECTATION_S)
    # A call that the cut has met after its open can have two requests without an answer.
    assert comes_true(lambda: int(session('in_flight')) >= sum(map(Call.waits, calls)))
    replace('unrelated')
    restore_link()
    assert_done(calls)


def unclosed_opens():
    calls = dict(line.split() for line in get(HERE / '.pact/calls').splitlines())
    return int(calls[b'open']) - int(calls[b'flush'])


def reader_meets_reconnect():
    """The kernel repeats the open of a replaced file, and the repetition arrives late, just after a reconnect. With
    consistency=open, the mount finds the replica without the link."""
    make_files('file')
    reader = Call('file', None, get)
    reader.target = detour('file')
    assert get(reader.target) == b'old'
    os.kill(LINK, signal.SIGSTOP)
    replace('file')
    before = unclosed_opens()
    reader.begin()
    assert comes_true(lambda: unclosed_opens() > before or not reader.waits())
    with detours_blocked():
        os.kill(LINK, signal.SIGCONT)
        catch_up(HERE)
        time.sleep(EXPECTATION_S)
        os.kill(LINK, signal.SIGKILL)
        assert comes_true(lambda: outcome(catch_up, HERE) is None)
    assert (content := outcome(reader.process.result)) == b'other', content


def lose_repetitions(*paths):
    """A repetition that ends with ENOENT never reaches the mount, which can take the thread's next open for it. Returns
    such a next open for each path."""
    make_files('removed')
    assert all(get(HERE / path) == b'old' for path in paths)
    calls = [Call('removed', None, open_and_write) for _ in paths]
    cut_link()
    os.unlink(THERE / 'removed')
    begin_all(*calls)
    restore_link()
    assert [call.error() for call in calls] == ['ENOENT'] * len(calls)
    for call, path in zip(calls, paths):
        call.target = HERE / path
    time.sleep(EXPECTATION_S)
    return calls


def error_after_outage(call):
    time.sleep(RECENT_S)
    begin_all(call)
    restore_link()
    return call.error()


def after_lost_repetition():
    """An open must notice even the changes that the path of its file does not show. Each has an outage of its own."""
    for name in 'directory', 'own', 'turn', 'far', 'far/down':
        os.mkdir(THERE / name)
    make_files('oldest', 'first', 'second', 'near', 'far/near', 'guarded', 'own/file')
    os.link(THERE / 'oldest', THERE / 'directory/name')
    os.symlink(detour('first'), THERE / 'symlink')
    os.chmod(THERE / 'guarded', 0o666)
    by_hard_link, by_symlink, by_dots, by_user, by_own = lose_repetitions('directory/name', 'symlink', 'turn/../near',
                                                                          'guarded', 'own/file')

    cut_link()
    os.rename(THERE / 'directory', THERE / 'moved')
    os.mkdir(THERE / 'directory')
    put(THERE / 'directory/name', b'other')
    assert error_after_outage(by_hard_link) is None
    assert (committed('directory/name'), committed('oldest')) == (b'newer', b'old')

    cut_link()
    os.unlink(THERE / 'symlink')
    os.symlink('second', THERE / 'symlink')
    with detours_blocked():
        by_symlink.begin()
        time.sleep(RECENT_S)
    await_session('in_flight', 1)
    restore_link()
    assert by_symlink.error() is None
    assert (committed('second'), committed('first')) == (b'new', b'old')

    cut_link()
    os.rmdir(THERE / 'turn')
    os.symlink('far/down', THERE / 'turn')
    assert error_after_outage(by_dots) is None
    assert (committed('far/near'), committed('near')) == (b'new', b'old')

    by_user.process(os.chdir, HERE)  # The user may not search the directories above the mount.
    by_user.process(os.setuid, NOBODY)
    by_user.target = 'guarded'
    cut_link()
    os.chmod(THERE / 'guarded', 0o644)
    assert error_after_outage(by_user) == 'EACCES'

    os.kill(new_links[-1].pid, signal.SIGUSR1)
    assert new_links[-1].stdout.readline() and new_links[-1].stdout.readline() == b'held\n'
    mover = Call('own', None, os.rename, HERE / 'own.moved')
    mover.begin()
    assert comes_true((THERE / 'own.moved').exists)
    cut_link()
    assert mover.error() == 'ETIMEDOUT'
    os.mkdir(THERE / 'own')
    put(THERE / 'own/file', b'other')
    assert error_after_outage(by_own) is None
    assert (committed('own/file'), committed('own.moved/file')) == (b'newer', b'old')


def moved_out_of_sight():
    """The key may only search the directory. So the mount hears of a removal, but still has the file."""
    os.mkdir(THERE / 'secret', 0o711)
    make_files('file')
    os.chmod(THERE / 'file', 0o666)
    call, = lose_repetitions('file')
    cut_link()
    os.rename(THERE / 'file', THERE / 'secret/file')
    put(THERE / 'file', b'other')
    os.chmod(THERE / 'file', 0o666)
    assert error_after_outage(call) is None
    assert (committed('file'), committed('secret/file')) == (b'newer', b'old')


def session_lost():
    calls = prepare_changes('late')
    make_files('held')
    holder = Call('held', O_WRONLY | O_APPEND, os.write, b'new')
    holder.process(fcntl.flock, holder.target, fcntl.LOCK_EX)
    cut_link()
    holder.begin()
    await_refusals()
    for call in calls:
        call.begin()
    assert holder.error() == 'ESTALE'
    await_session('in_flight', len(calls))
    restore_link()
    assert_done(calls)
    assert committed('held') == b'old'


def wait_ends():
    calls = prepare_changes('late')
    cut_link()
    await_refusals()
    for call in calls:
        call.begin()
    for call in calls:
        assert call.error() == ('ETIMEDOUT' if call.name == 'fsync.late' else 'EROFS'), call.name
    assert outcome(os.open, HERE / 'write.late', O_WRONLY) == 'EROFS'
    assert comes_true(lambda: b'writes fail' in get(f'{HERE}.log'))
    restore_link()
    catch_up(HERE)
    assert all(committed(call.name) == b'old' for call in calls)


def unchecked_opens():
    ways = 'plain', 'symlink', 'hard'
    for fate in 'kept', 'replaced':
        make_files(f'plain.{fate}', f'target.{fate}', f'oldest.{fate}')
        os.symlink(f'target.{fate}', THERE / f'symlink.{fate}')
        os.link(THERE / f'oldest.{fate}', THERE / f'hard.{fate}')
    make_files('removed')
    cut_link()
    await_refusals()
    for flags in O_WRONLY, O_RDWR | O_TRUNC, O_RDWR | O_APPEND:
        assert outcome(os.open, HERE / 'plain.kept', flags) == 'EROFS'
    # A child of this process would close the descriptors, and each close checks the path.
    opener = Process()
    kept = [opener(os.open, HERE / f'{way}.kept', O_RDWR | os.O_CREAT) for way in ways]
    names = [f'{way}.replaced' for way in ways] + ['removed']
    lockers, writers = ([opener(os.open, HERE / name, O_RDWR) for name in names] for _ in range(2))
    os.close(os.open(HERE / 'plain.kept', O_RDWR))
    for fd in kept:
        assert opener(os.pread, fd, 9, 0) == b'old'
        assert outcome(opener, fcntl.flock, fd, TRY_LOCK) == outcome(opener, os.write, fd, b'lost') == 'EROFS'
    for way in ways:
        replace(f'{way}.replaced')
    os.unlink(THERE / 'removed')
    restore_link()
    for _ in 'before the reload', 'after it':
        assert [outcome(opener, fcntl.flock, fd, TRY_LOCK) for fd in lockers] == ['ESTALE'] * len(names)
        assert [outcome(opener, write_synced, fd) for fd in writers] == ['ESTALE'] * len(names)
        for fd in kept:
            opener(write_synced, fd)
            opener(fcntl.flock, fd, TRY_LOCK)
        subprocess.run([f'{os.environ["PACT_BIN"]}/pactfs', '--reload', HERE], check=True)
    assert all(committed(f'{way}.kept') == b'newnew' and committed(f'{way}.replaced') == b'other' for way in ways)
    assert committed('target.replaced') == committed('oldest.replaced') == b'old' and not (THERE / 'removed').exists()


def open_is_refused():
    make_files('file')
    cut_link()
    await_refusals()
    assert outcome(os.open, HERE / 'file', O_RDWR) == 'EROFS'


def worker_killed():
    make_files('file')
    cut_link()
    await_refusals()
    opener = Process()
    fd = opener(os.open, HERE / 'file', O_RDWR)
    os.rename(THERE / 'file', THERE / 'moved')
    os.kill(int(subprocess.check_output(['pgrep', '-x', '-P', str(SUPERVISOR), 'pactfs-worker'])), signal.SIGKILL)
    restore_link()
    assert outcome(opener, fcntl.flock, fd, TRY_LOCK) == 'ESTALE'


try:
    globals()[sys.argv[1]]()
except BaseException:
    os.kill(SUPERVISOR, signal.SIGTERM)  # A close would wait for the link.
    raise
finally:
    Process.kill_all()
    for link in new_links:
        link.kill()
        link.wait()
