#!/bin/bash
# The events of a directory keep up with its local writers, and no writer waits long for them.
# This test runs without reloads and delays, because it counts how fast the events are raised.
# Label: timed judged essential
# Also by name: soak timed
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"
writers=(python3 -B "$(dirname "$0")/busy_writers.py")

start_pactd
start_mount "$A"
python3 "$(dirname "$0")/../support/slow_link.py" "$PORT" 1000000000 20 >"$WORK/relay" &
relay=$!
eventually test -s "$WORK/relay" || fail "the relay does not start"
mount_at "$B" "127.0.0.1:$(<"$WORK/relay")"
mkdir "$B"/{spool,queue,stuck} && sync "$A"

for directory in spool .; do
    read -r changes longest_ms < <("${writers[@]}" plain "$A/$directory" "$B/$directory")
    check "a watcher of $directory hears of 500 files during $changes local changes" test "$changes" -le 250
    timed check "and the longest change takes $longest_ms ms" test "$longest_ms" -lt 1000
done
behind=$("${writers[@]}" txn "$A/queue" "$A/queue") || fail "the events of local transactions do not arrive"
if [[ ${PACT_EMULATED:-} ]]; then
    leave_out "the writers' waits hold them to 400 entries a second, and an emulated processor raises fewer events"
else
    # The writers wait for a limited time, so the distance measures how fast the machine raises events.
    timed check "a watcher is at most $behind of 8,000 entries behind local transactions" test "$behind" -le 3000
fi

echo 1 >"$B/stuck/file"
hold open "$B/stuck/file"
ctl set /stuck/file 2
seq -f 'create /stuck/%g x' 500 | ctl txn - >/dev/null
eventually grep -q held "$WORK/hold.1" || fail "the event does not meet the listener"
sync "$B"
began=$SECONDS
check "writers pass an event that is stuck" mkdir "$B"/stuck/local{1..20}
timed check "without a long wait for each" test $((SECONDS - began)) -le 3
release
announced
stop_mount "$B"
kill_hard $relay
stop_mount "$A"
stop_pactd
finish
