"""A slow network before a port of this machine: slow_link.py PORT BYTES_PER_SECOND [DELAY_MS [HOST]]. It prints its own port.
With HOST, such as 127.0.0.2, it listens on PORT of that address.
The delay is that of a round trip. A list such as 0,200 gives each connection in turn its delay, and the last value stays.
SIGUSR1 holds back the server's answers and prints "held". SIGUSR2 lets them go.
SIGHUP prints "split". The connections so far then stay as they are, and those two signals act only on later ones."""
import contextlib
import itertools
import queue
import signal
import socket
import sys
import threading
import time

PIECE = 16384
UNDER_WAY = 64  # pieces
DELAYS_S = [int(ms) / 2000 for ms in sys.argv[3].split(',')] if len(sys.argv) > 3 else [0]
requests_pass, answers_pass = threading.Event(), threading.Event()


def hold_answers(*_):
    answers_pass.clear()
    print('held', flush=True)


def split_connections(*_):
    global answers_pass
    answers_pass = threading.Event()
    answers_pass.set()
    print('split', flush=True)


def deliver(under_way, sink, passes):
    """A piece that is under way does not hold up the next, as it would if the receiving thread slept."""
    for due, piece in iter(under_way.get, None):
        time.sleep(max(0, due - time.monotonic()))
        passes.wait()
        with contextlib.suppress(OSError):
            sink.sendall(piece)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def carry(source, sink, passes, rate, delay_s):
    under_way = queue.Queue(UNDER_WAY)
    threading.Thread(target=deliver, args=(under_way, sink, passes), daemon=True).start()
    with contextlib.suppress(OSError):
        while piece := source.recv(min(PIECE, rate // 10)):
            under_way.put((time.monotonic() + delay_s, piece))
            time.sleep(len(piece) / rate)
    under_way.put(None)


requests_pass.set()
answers_pass.set()
signal.signal(signal.SIGUSR1, hold_answers)
signal.signal(signal.SIGHUP, split_connections)
signal.signal(signal.SIGUSR2, lambda *_: answers_pass.set())
listener = socket.create_server((sys.argv[4], int(sys.argv[1])) if len(sys.argv) > 4 else ('127.0.0.1', 0))
print(listener.getsockname()[1], flush=True)
for delay_s in itertools.chain(DELAYS_S, itertools.repeat(DELAYS_S[-1])):
    near = listener.accept()[0]
    if len(sys.argv) > 4:  # A new ZooKeeper leader opens its port only while its followers' first packets are under way.
        time.sleep(delay_s)
    try:
        far = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
    except ConnectionError:
        near.close()
        continue
    for ends in (near, far, requests_pass), (far, near, answers_pass):
        ends[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=carry, args=(*ends, int(sys.argv[2]), delay_s), daemon=True).start()
