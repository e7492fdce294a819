#!/bin/bash
# A modifying call that begins after another host's call has returned acts on that call's result, although its own mount
# has not seen the result yet. A file that is removed or moved after the open stays the descriptor's file.
# The cases are in stale_writes.py; a local directory says what is right.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

here=$(dirname "$0")
start_pactd
start_mount "$WORK/near"
python3 "$here/../support/slow_link.py" "$PORT" 1000000000 >"$WORK/relay" &
relay=$!
eventually test -s "$WORK/relay" || fail "the relay does not start"
mount_at "$WORK/far" "127.0.0.1:$(<"$WORK/relay")"
mkdir "$WORK/local"
worker=$(worker_of "$(mount_pid "$WORK/far")")
cases() { python3 "$here/stale_writes.py" "$WORK"/{near,far,local} "$relay" "$worker" "$1"; }

check "O_TRUNC and O_APPEND write to the file that has the name now, or create it" cases ordinary
check "so do writes in place, and without O_CREAT the open fails" cases in-place
check "a hard link that was removed and a symlink that was replaced count as well" cases links
# These two assume that the kernel follows a path within 250 ms (PATHS in pactfs-semantics(7)).
timed check "new names are made in the directory that has the path now" cases names
timed check "unlink and rename act there too, or fail without a change" cases removals
opens_first() { cases opened | tee "$WORK/opens"; }
check "an open that came first keeps its file" opens_first
timed check "just after an answer, it needs no round trip" grep 'has not waited' "$WORK/opens"

# After a pause of 100 ms, an open waits for the relay.
has_passed_or_waits() { [[ -e $WORK/passed ]] || waits_or_has_exited "$1"; } # PID

echo "# the writer's own host"
echo old >"$WORK/near/watched"
sync "$WORK/far"
inotifywait -m -e create,delete --format '%e %f' "$WORK/far" >"$WORK/events" 2>"$WORK/watching" &
watcher=$!
eventually grep -q established "$WORK/watching"
mkfifo "$WORK/text"
sync "$WORK/far"
kill -STOP $relay
rm "$WORK/near/watched"
(exec >"$WORK/far/watched" && : >"$WORK/passed" && exec cat "$WORK/text") &
writer=$!
eventually has_passed_or_waits $writer
kill -CONT $relay
check "a file that is only opened is created after the commit interval" eventually test -e "$WORK/near/watched"
echo new >"$WORK/text"
wait $writer
created_last() { [[ $(tail -n 1 "$WORK/events") == 'CREATE watched' ]]; }
check "a watcher there hears of the creation" eventually created_last
check "and reads what was written" test "$(<"$WORK/far/watched")" == new
kill $watcher

echo "# a removal that the writer's own mount has sent before the open"
(echo owned >"$WORK/far/{owner=$BASHPID}reused" && exec sleep infinity) &
owner=$!
eventually test -s "$WORK/near/reused" || fail "the owner's file is missing"
sync "$WORK/far"
kill -USR1 $relay
eventually grep -q held "$WORK/relay" || fail "the relay does not hold the answers"
kill $owner
eventually not test -e "$WORK/near/reused" || fail "the owner's file stays"
echo first >"$WORK/near/reused"
python3 -c 'import os, signal, sys
with open(sys.argv[1], "a") as file:
    os.kill(int(sys.argv[2]), signal.SIGUSR2)
    file.write("second\n")' "$WORK/far/reused" $relay &
writer=$!
eventually waits_or_has_exited $writer
kill -USR2 $relay
wait $writer
sync "$WORK/near"
check "an append goes to the file that has the name now" test "$(<"$WORK/near/reused")" == $'first\nsecond'
exec 3>>"$WORK/far/reused"
rm "$WORK/far/reused"
echo third >&3
exec 3>&-
check "but a removal there after the open stays" test ! -e "$WORK/far/reused"

stop_mount "$WORK/far"
stop_mount "$WORK/near"
stop_pactd
finish
