"""children.py CASE MOUNT-A MOUNT-B - one case of children.sh."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
from process import Process

HERE, THERE = (f'{mount}/{sys.argv[1]}' for mount in sys.argv[2:4])


def committed():
    calls.catch_up(sys.argv[3])
    return calls.get(THERE)


def parent_closes(parent):
    fd = parent(os.open, HERE, os.O_WRONLY | os.O_TRUNC)
    child = Process(parent)
    child(os.write, fd, b'new ')
    parent(os.close, fd)
    assert committed() == b'old text'
    child(os.write, fd, b'text')
    child(os.close, fd)
    assert committed() == b'new text'


def parent_reads(parent):
    fd = parent(os.open, HERE, os.O_RDONLY)
    assert parent(os.read, fd, 4) == b'old '
    child = Process(parent)
    child(calls.put, HERE, b'NEW TEXT')
    assert parent(os.read, fd, 2) == b'te'
    child.exit()
    assert parent(os.read, fd, 2) == b'XT'


calls.put(HERE, b'old text')
try:
    globals()[sys.argv[1]](Process())
finally:
    Process.kill_all()
