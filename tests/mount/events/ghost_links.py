"""ghost_links.py MOUNT OTHER-MOUNT ROUNDS - links to a file on the second mount right after the first has taken a name away.

The file always keeps the name "file", so each link must succeed, and each stat must count exactly the names that exist. Another
process keeps giving the kernel the new link count while the ghost announces the removal."""
import os
import signal
import sys

A, B, ROUNDS = sys.argv[1], sys.argv[2], int(sys.argv[3])
root = os.open(B, os.O_RDONLY)
held = os.open(B + '/file', os.O_PATH)
looker = os.fork()
while not looker:
    os.fstat(held)
    os.stat(B + '/file')
try:
    for turn in range(ROUNDS):
        os.link(A + '/file', A + '/other')
        if turn % 2:
            os.mknod(A + '/new')
            os.rename(A + '/new', A + '/other')
        os.unlink(A + '/other')
        os.fsync(root)
        assert os.fstat(held).st_nlink == 1, turn
        os.link(B + '/file', B + '/elsewhere/link')
        assert os.stat(B + '/file').st_nlink == 2, turn
        os.unlink(B + '/elsewhere/link')
finally:
    os.kill(looker, signal.SIGKILL)
    os.waitpid(looker, 0)
