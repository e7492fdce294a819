"""waits.py CASE DIRECTORY [PID] - one case of waits.sh. It prints how many milliseconds the case took."""
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from os import O_RDONLY, O_TRUNC, O_WRONLY

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
from process import Process, comes_true

PATH = f'{sys.argv[2]}/{sys.argv[1]}'
HALF, WHOLE = b'half', b'half and the rest'


def begin_rewrite():
    writer = Process()
    return writer, writer(os.open, PATH, O_WRONLY | O_TRUNC)


def is_waiting(thread):
    return b'request_wait_answer' in calls.get(f'/proc/{thread}/stack')


def size():
    return os.stat(PATH).st_size


def cat():
    return len(calls.get(PATH))


def poll(fd):
    return len(os.pread(fd, 100, 0))


def rewrite(number):
    fd = os.open(PATH, O_WRONLY | O_TRUNC)
    for _ in range(2):
        os.write(fd, b'%03d' % number)
    os.close(fd)


def crowd():
    """The writer goes on while 500 calls wait. They see its whole version, unless this machine took over a second."""
    fd = os.open(PATH, O_RDONLY)
    poll(fd)
    with ThreadPoolExecutor(500) as pool:
        began, (writer, written) = time.monotonic(), begin_rewrite()
        results = [pool.submit(*((size,), (cat,), (poll, fd))[number % 3]) for number in range(500)]
        writer(os.write, written, HALF)
        writer(os.write, written, WHOLE[len(HALF):])
        writer(os.close, written)
        allowed = {len(WHOLE)} if time.monotonic() - began < 0.99 else {0, len(HALF), len(WHOLE)}
        assert {result.result() for result in results} <= allowed


def rewriters():
    began = time.monotonic()
    with ThreadPoolExecutor(500) as pool:
        list(pool.map(rewrite, range(500)))
    text = calls.get(PATH)
    assert len(text) == 6 and (text[:3] == text[3:] or time.monotonic() - began > 3), text


def stopped():
    writer, fd = begin_rewrite()
    writer(os.write, fd, HALF)
    os.kill(writer.pid, signal.SIGSTOP)
    assert (size(), cat()) == (len(HALF),) * 2


def no_majority():
    writer, fd = begin_rewrite()
    writer(os.write, fd, HALF)
    os.kill(int(sys.argv[3]), signal.SIGSTOP)
    try:
        assert (cat(), size()) == (len(HALF),) * 2
    finally:
        os.kill(int(sys.argv[3]), signal.SIGCONT)


def ignore(*_):
    pass


def waiting(call):
    waiter = Process()
    waiter(signal.signal, signal.SIGUSR1, ignore)
    begin_rewrite()
    waiter.begin(call)
    assert comes_true(lambda: is_waiting(waiter.pid) or waiter.answers.poll())
    return waiter


def killed():
    waiter = waiting(cat)
    os.kill(waiter.pid, signal.SIGUSR1)
    waiter.kill()


def handled():
    waiter = waiting(size)
    os.kill(waiter.pid, signal.SIGUSR1)
    assert waiter.result() == 0


def worker_dies():
    """The truncation is lost with the worker."""
    waiter = waiting(cat)
    os.kill(int(sys.argv[3]), signal.SIGKILL)
    assert waiter.result() in (0, len(b'old')) and cat() == len(b'old')


calls.put(PATH, b'old')
start = time.monotonic()
try:
    globals()[sys.argv[1]]()
    print(int((time.monotonic() - start) * 1000))
finally:
    Process.kill_all()
