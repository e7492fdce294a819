"""fair_lock_errors.py CASE DIRECTORY: makes the lock of examples/basic/fair_lock.py fail, and looks at the queue while this process
lives. fair_lock_errors.sh starts it."""
import errno
import itertools
import os
import resource
import signal
import sys
import threading
import time

from fair_lock import LockLost, fair_lock

case, directory = sys.argv[1:]
os.makedirs(directory, exist_ok=True)


def join_threads():
    for thread in set(threading.enumerate()) - {threading.current_thread()}:
        thread.join()


def entries():
    join_threads()
    descriptor = os.open(directory, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)
    return os.listdir(directory)


def entries_made():
    with open(f'{directory}/.pact/stat') as stat:
        return int(dict(line.split() for line in stat)['sequence'])


def failure():
    """Returns the exception of an attempt."""
    try:
        with fair_lock(directory):
            pass
    except BaseException as error:
        return error
    raise AssertionError('the lock was taken')


def tell_and_wait(text):
    print(text, flush=True)
    sys.stdin.readline()


def interrupts():
    """Python raises KeyboardInterrupt when a built-in function returns. This does so at each such return in turn."""
    for count in itertools.count():
        returns = itertools.count()

        def interrupt(frame, event, _):
            if event == 'c_return' and frame.f_code.co_name in ('fair_lock', 'makedirs', '_find_entry', 'flock'):
                if next(returns) == count:
                    raise KeyboardInterrupt
        try:
            lock = fair_lock(directory)
            sys.setprofile(interrupt)
            with lock:
                sys.setprofile(None)
        except KeyboardInterrupt:
            assert not entries(), f'the interrupt at return {count} leaves an entry'
        else:
            assert entries_made() > 3
            return


def descriptors():
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
    error = failure()
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert error.errno == errno.EMFILE, error
    assert not entries()


def timeout():
    os.listdir(directory)
    tell_and_wait('ready')
    error = failure()
    assert error.errno == errno.ETIMEDOUT, error
    threads = threading.active_count()
    for _ in range(20):
        error = failure()
        assert error.errno == errno.EROFS, error
    assert threading.active_count() == threads
    tell_and_wait('failed')
    assert not entries()
    assert entries_made() == 1, 'the mkdir has not taken effect'


def alarm():
    """A waiter gives up. The holder is the same process, and must keep its entry."""
    def give_up(*_):
        raise KeyboardInterrupt
    signal.signal(signal.SIGALRM, give_up)
    with fair_lock(directory):
        held = entries()
        signal.setitimer(signal.ITIMER_REAL, 0.2)
        assert isinstance(failure(), KeyboardInterrupt)
        with fair_lock(directory + '-other'):
            assert entries() == held


def work():
    try:
        with fair_lock(directory):
            raise LookupError
    except LookupError:
        assert not entries()


def time_limit():
    with fair_lock(directory, timeout=0) as first:
        [entry] = entries()
        assert first.fencing_number == int(os.getxattr(f'{directory}/{entry}', 'user.pact.czxid'))
        assert os.path.samestat(os.fstat(first), os.stat(f'{directory}/{entry}/.pact/turn'))
        for seconds in 0, 0.3:
            began = time.monotonic()
            try:
                with fair_lock(directory, timeout=seconds):
                    raise AssertionError('two holders')
            except TimeoutError:
                assert time.monotonic() - began >= seconds and entries() == [entry]

        def wait():
            with fair_lock(directory, timeout=50) as second:
                numbers.append(second.fencing_number)

        numbers = []
        threading.Thread(target=wait).start()
        while len(os.listdir(directory)) < 2:
            time.sleep(0.01)
    assert not entries() and numbers[0] > first.fencing_number


def sigterm():
    """The mount sends SIGTERM to a holder whose session is lost."""
    child = os.fork()
    if child == 0:
        with fair_lock(directory):
            signal.raise_signal(signal.SIGTERM)
        os._exit(0)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == -signal.SIGTERM
    try:
        with fair_lock(directory):
            os.rmdir(f'{directory}/{max(entries())}')
            signal.raise_signal(signal.SIGTERM)
            os._exit(1)
    except LockLost:
        assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL


def no_directory():
    global directory
    directory += '/.pact/stat'
    error = failure()
    assert isinstance(error, NotADirectoryError), error
    join_threads()


globals()[case]()
