#!/usr/bin/env python3
"""usage: watch.py FILE

Prints a file now, and again after each change on any host. It needs only the standard library.
"""
import ctypes
import os
import select
import sys
from pathlib import Path

IN_CLOSE_WRITE, IN_MOVED_TO = 0x8, 0x80


def watch(file: Path) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    events = libc.inotify_init1(os.O_CLOEXEC)
    if events < 0:
        raise OSError(ctypes.get_errno(), 'inotify_init1 has failed')
    file.read_text()  # A wrong path fails at once. A later error may be a restart of the mount.

    printed: str | None = None
    text: str | None
    while True:
        # The directory is watched, because editors put a new file in place of the old one. A restart of the mount ends the
        # watch, so each round adds it again.
        libc.inotify_add_watch(events, bytes(file.parent), IN_CLOSE_WRITE | IN_MOVED_TO)
        try:
            text = file.read_text()
        except OSError:
            text = printed
        if text != printed:
            print(text, end='', flush=True)
            printed = text
        # An event is only a reason to read again. The timeout covers the time without a watch.
        if select.select([events], [], [], 5)[0]:
            os.read(events, 65536)


if __name__ == '__main__':
    watch(Path(sys.argv[1]))
