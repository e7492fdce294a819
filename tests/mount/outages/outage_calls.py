"""outage_calls.py CASE MOUNT PID-OF-THE-REPLICA - one case of outage_calls.sh."""
import fcntl
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '../files/fsx'))
import calls
from process import Process, comes_true

MOUNT, REPLICA = sys.argv[2], int(sys.argv[3])


def await_call(process):
    assert comes_true(lambda: b'request_wait_answer' in calls.get(f'/proc/{process.pid}/stack') or process.answers.poll())


def open_unloaded(number):
    """An open for appends fetches no content."""
    fd = os.open(f'{MOUNT}/logs/{number}', os.O_WRONLY | os.O_APPEND)
    os.fsync(fd)
    fcntl.fcntl(fd, fcntl.F_SETFL, 0)
    return fd


def copy_config(fd):
    os.copy_file_range(os.open(f'{MOUNT}/config', os.O_RDONLY), fd, 6, 0, 10)


def edits_wait():
    old = calls.get(f'{MOUNT}/config')
    edits = [(os.ftruncate, 1000), (os.pwrite, b'cached', 10), (copy_config,), (os.posix_fallocate, 0, 300000)] * 3
    writers = [Process() for _ in edits]
    fds = [writer(open_unloaded, number) for number, writer in enumerate(writers)]
    os.kill(REPLICA, signal.SIGSTOP)
    try:
        assert comes_true(lambda: b'State:\tT' in calls.get(f'/proc/{REPLICA}/status'))
        for writer, fd, (function, *arguments) in zip(writers, fds, edits):
            writer.begin(function, fd, *arguments)
            await_call(writer)
        assert calls.get(f'{MOUNT}/config') == old
        assert not any(writer.answers.poll() for writer in writers)
    finally:
        os.kill(REPLICA, signal.SIGCONT)
    for writer, fd in zip(writers, fds):
        writer.result()
        writer(os.close, fd)
    cut, written, copied, grown = (calls.get(f'{MOUNT}/logs/{number}') for number in range(4))
    assert any(cut) and cut == grown[:1000] and len(grown) == 300000
    assert written == copied == grown[:10] + b'cached' + grown[16:200000]


def handle_signal():
    signal.signal(signal.SIGUSR1, lambda *_: None)


def signals():
    """A call that outlasts its signal gets EROFS after 2 seconds. The killed caller must end before that."""
    handled, killed = callers = Process(), Process()
    os.kill(REPLICA, signal.SIGKILL)
    assert comes_true(lambda: b'state suspended' in calls.get(f'{MOUNT}/.pact/session'))
    for caller, name in zip(callers, ('handled', 'killed')):
        caller(handle_signal)
        caller.begin(os.mkdir, f'{MOUNT}/signals/{name}/new')
        await_call(caller)
        os.kill(caller.pid, signal.SIGUSR1)
    assert not killed.answers.poll(0.1)
    killed.kill(signal.SIGTERM)
    assert not handled.answers.poll(0.1)
    assert calls.outcome(handled.result) == 'EROFS'


try:
    globals()[sys.argv[1]](*sys.argv[4:])
finally:
    Process.kill_all()
