#!/bin/bash
# A directory that another host has moved can be entered at once, while ghosts still repeat earlier moves. The kernel fails such a
# lookup with ESTALE if it cannot take the locks for moving its own copy of the directory at the first try.
# Also by name
# This test runs without reloads, because it needs the pid of the worker from its start. It runs without delays, because a lookup
# waits at most 20 ms for a ghost, and two delays can exceed that limit.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

# play WRITER READER: prints the errors of the reader. The reader is stopped meanwhile, so that its ghosts get all moves at once.
play() {
    python3 - "$@" "$(worker_of "$(mount_pid "$2")")" "$(repeated 600)" <<'END'
import os, signal, sys, tempfile, time
writer, reader, worker, rounds = *sys.argv[1:3], *map(int, sys.argv[3:])
name = os.path.basename(tempfile.mkdtemp(dir=writer))
writer, reader, files = f'{writer}/{name}', f'{reader}/{name}', [f'f{number}' for number in range(20)]

def sync(path):
    fd = os.open(path, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)

# Ghosts yield to lookups for at most 200 ms without a break. On a fast machine, all rounds would be one such series.
def end_series():
    time.sleep(0.011)  # A series goes on for 10 ms after its last lookup, and no event shows its end.

for path in 'to0/d/sub', 'to1', 'files0', 'files1':
    os.makedirs(f'{writer}/{path}')
for file in files:
    os.mknod(f'{writer}/files0/{file}')
sync(os.path.dirname(reader))
held = [os.open(f'{reader}/{path}', os.O_RDONLY) for path in ('to0/d', 'to0', 'to1', 'files0', 'files1')]
for turn in range(rounds):
    old, new = turn % 2, 1 - turn % 2
    os.kill(worker, signal.SIGSTOP)
    try:
        for file in files:
            os.rename(f'{writer}/files{old}/{file}', f'{writer}/files{new}/{file}')
        os.rename(f'{writer}/files{new}/{files[0]}', f'{writer}/to{old}/last')  # The directory's event must wait for this one.
        os.rename(f'{writer}/to{old}/d', f'{writer}/to{new}/d')
        os.rename(f'{writer}/to{old}/last', f'{writer}/files{new}/{files[0]}')
    finally:
        os.kill(worker, signal.SIGCONT)
    sync(os.path.dirname(reader))
    try:
        os.stat(f'{reader}/to{new}/d/sub')
    except OSError as error:
        print(f'in round {turn}: {error}')
    end_series()
END
}

start_pactd
start_mount "$WORK/writer"
for options in rw ro,versions; do
    start_mount "$WORK/reader" -o "$options,session_timeout=300s"
    errors=$(play "$WORK/writer" "$WORK/reader") || fail "the moves with -o $options"
    check "with -o $options, each path into a moved directory is found${errors:+: $(wc -l <<<"$errors") fail, ${errors%%$'\n'*}}" test -z "$errors"
    stop_mount "$WORK/reader"
done
stop_mount "$WORK/writer"
stop_pactd
finish
