"""own_commits.py EVENTS ROUNDS SUPERVISOR DIRECTORY...: writes a file in each directory, and awaits MODIFY for each commit.

EVENTS is the output of a ghost_watch on the same directories. Odd rounds make new files, and even rounds write into those files.
If SUPERVISOR is a pid other than 0, its worker is killed directly after the commits, while the worker delays their events.
"""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

PATIENCE_SECONDS = int(os.environ.get("PATIENCE", 60))


def await_modify(events, directories, name, count):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        lines = events.read_text().splitlines()
        heard = [sum(line.endswith(f" {i} MODIFY 0 {name}") for line in lines) for i in range(len(directories))]
        if min(heard) >= count:
            return
        if time.monotonic() > deadline:
            sys.exit(f"{name}: the directories have raised MODIFY {heard} times, and not {count} times each")
        time.sleep(0.002)


def main():
    events, rounds, supervisor, directories = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
    for number in range(rounds):
        name, earlier = f"file-{supervisor}-{number // 2}", number % 2 * 2
        files = [os.open(f"{directory}/{name}", os.O_WRONLY | os.O_CREAT) for directory in directories]
        worker = int(subprocess.check_output(["pgrep", "-x", "-P", str(supervisor), "pactfs-worker"])) if supervisor else 0
        for file in files:
            os.write(file, b"%d\n" % number)
        # The kernel merges equal events that nobody has read, so the commits follow only after the watcher has read the writes.
        await_modify(events, directories, name, earlier + 1)
        for file in files:
            os.close(file)
        if worker:
            os.kill(worker, signal.SIGKILL)
        await_modify(events, directories, name, earlier + 2)


main()
