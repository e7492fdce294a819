#!/usr/bin/python3
"""usage: watch.py FILE

Prints a file now, and again after each change on any host. It needs the package python3-pyinotify.
"""
import sys
from pathlib import Path

import pyinotify  # type: ignore


def watch(file: Path) -> None:
    # The directory is watched, because editors put a new file in place of the old one.
    watches = pyinotify.WatchManager()
    watches.add_watch(str(file.parent), pyinotify.IN_CLOSE_WRITE | pyinotify.IN_MOVED_TO)
    notifier = pyinotify.Notifier(watches, default_proc_fun=pyinotify.ProcessEvent())

    printed = None
    while True:
        text = file.read_text()
        if text != printed:
            print(text, end='', flush=True)
            printed = text
        # An event is only a reason to read again. The timeout covers a restart of the mount, which ends the watch.
        if notifier.check_events(timeout=5000):
            notifier.read_events()
            notifier.process_events()


if __name__ == '__main__':
    watch(Path(sys.argv[1]))
