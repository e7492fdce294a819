"""A slow network before a port of this machine: slow_link.py PORT BYTES_PER_SECOND [DELAY_MS]. It prints its own port.
The delay is that of a round trip."""
import contextlib
import queue
import socket
import sys
import threading
import time

PIECE = 16384
UNDER_WAY = 64  # pieces
DELAY_S = int(sys.argv[3]) / 2000 if len(sys.argv) > 3 else 0


def deliver(under_way, sink):
    """A piece that is under way does not hold up the next, as it would if the receiving thread slept."""
    for due, piece in iter(under_way.get, None):
        time.sleep(max(0, due - time.monotonic()))
        with contextlib.suppress(OSError):
            sink.sendall(piece)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def carry(source, sink, rate):
    under_way = queue.Queue(UNDER_WAY)
    threading.Thread(target=deliver, args=(under_way, sink), daemon=True).start()
    with contextlib.suppress(OSError):
        while piece := source.recv(PIECE):
            under_way.put((time.monotonic() + DELAY_S, piece))
            time.sleep(len(piece) / rate)
    under_way.put(None)


listener = socket.create_server(('127.0.0.1', 0))
print(listener.getsockname()[1], flush=True)
while True:
    near = listener.accept()[0]
    far = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
    for ends in (near, far), (far, near):
        ends[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=carry, args=(*ends, int(sys.argv[2])), daemon=True).start()
