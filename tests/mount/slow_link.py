"""A slow network before a port of this machine: slow_link.py PORT BYTES_PER_SECOND. It prints its own port."""
import socket
import sys
import threading
import time

PIECE = 16384


def carry(source, sink, rate):
    try:
        while piece := source.recv(PIECE):
            sink.sendall(piece)
            time.sleep(len(piece) / rate)
    except OSError:
        pass
    source.close()
    sink.close()


listener = socket.create_server(('127.0.0.1', 0))
print(listener.getsockname()[1], flush=True)
while True:
    near = listener.accept()[0]
    far = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
    for ends in (near, far), (far, near):
        threading.Thread(target=carry, args=(*ends, int(sys.argv[2])), daemon=True).start()
