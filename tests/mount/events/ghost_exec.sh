#!/bin/bash
# A ghost opens a file for writing to raise IN_CLOSE_WRITE. That open must not make an execve fail. A script that is
# starting must not cost a watcher its event.
# Also by name: soak
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

closes() { grep -c 'CLOSE_WRITE 0 job' "$WORK/events"; }
has_closes() { (($(closes) == $1)); }
write_job() { printf '#!/bin/sh\necho %s\n' "$1" >"$A/job"; }
is_parked() { grep -q 'fuse_.*open' "/proc/$1/stack" || ! kill -0 "$1" 2>/dev/null; }
# hold_first_open PATH: starts a fanotify listener that blocks the first open of the file until the listener is killed
hold_first_open() {
    exec python3 -u -c '
import ctypes, os, struct, sys
CLASS_CONTENT, MARK_ADD, OPEN_PERM, ALLOW = 4, 1, 0x10000, 1
libc = ctypes.CDLL(None)
group = libc.fanotify_init(CLASS_CONTENT, os.O_RDONLY)
assert libc.fanotify_mark(group, MARK_ADD, ctypes.c_uint64(OPEN_PERM), -1, sys.argv[1].encode()) == 0
print("ready")
os.read(group, 24)
print("held")
while True: os.write(group, struct.pack("iI", struct.unpack("IBBHQii", os.read(group, 24))[5], ALLOW))' "$1"
}

start_two
write_job 0
chmod 755 "$A/job"
sync "$B"
cat "$B/job" >/dev/null
announced

echo "# a ghost that has the file open for writing"
hold_first_open "$B/job" >"$WORK/listener.log" 2>&1 &
listener=$!
eventually grep -q ready "$WORK/listener.log" || fail "there is no listener"
write_job 1
eventually grep -q held "$WORK/listener.log" || fail "the ghost does not meet the listener"
"$B/job" >"$WORK/ran" 2>&1 &
job=$!
eventually is_parked "$job"
kill_hard "$listener"
check "execve waits for the ghost, and succeeds" wait "$job"
check "the script has its new content" test "$(<"$WORK/ran")" == 1
announced

echo "# a script that starts again and again while it is rewritten"
watch "$B"
until [[ -e $WORK/stop ]]; do "$B/job" >/dev/null || echo failed; done >"$WORK/failures" 2>&1 &
runner=$!
rounds=$(repeated 1500)
for ((round = 1; round <= rounds; round++)); do
    write_job "$round"
    eventually has_closes "$round" || break
done
: >"$WORK/stop"
wait "$runner"
check "each rewrite raises IN_CLOSE_WRITE" has_closes "$rounds"
check "each start succeeds" diff /dev/null "$WORK/failures"
end_watch
none_refused
stop_two
finish
