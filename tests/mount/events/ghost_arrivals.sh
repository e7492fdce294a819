#!/bin/bash
# A directory that another host has moved can be entered at once, while ghosts still repeat earlier moves. The kernel fails such a
# lookup with ESTALE if it cannot take the locks for moving its own copy of the directory at the first try.
# Ghosts keep out of the way for 10 ms after a lookup, and a busy machine can hold the caller up for longer. So the check of a slower
# call is timed, but the same call must succeed when it is made again.
# Also by name
# This test runs without reloads, because it needs the pid of the worker from its start. It runs without delays, because a lookup
# waits at most 20 ms for a ghost, and two delays can exceed that limit.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

# play WRITER READER: prints the errors of the reader. The reader is stopped meanwhile, so that its ghosts get all moves at once.
play() {
    python3 - "$@" "$(worker_of "$(mount_pid "$2")")" "$(repeated 600)" <<'END'
import errno, os, signal, sys, tempfile, time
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

def look_up(path, turn, tries=3):
    began = time.monotonic()
    try:
        os.stat(path)
    except OSError as error:
        is_held_up = tries > 1 and error.errno == errno.ESTALE and time.monotonic() - began > 0.010
        print(f'{"held up" if is_held_up else "failed"} in round {turn}: {error}')
        if is_held_up:
            look_up(path, turn, tries - 1)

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
    look_up(f'{reader}/to{new}/d/sub', turn)
    end_series()
END
}

has_none() { ! grep "^$1" <<<"$errors"; }

start_pactd
start_mount "$WORK/writer"
for options in rw ro,versions; do
    start_mount "$WORK/reader" -o "$options,session_timeout=300s"
    errors=$(play "$WORK/writer" "$WORK/reader") || fail "the moves with -o $options"
    check "with -o $options, each path into a moved directory is found" has_none failed
    timed check "  also by a call that was held up" has_none "held up"
    stop_mount "$WORK/reader"
done
stop_mount "$WORK/writer"
stop_pactd
finish
