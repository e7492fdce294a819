#!/bin/bash
# An unsubscribe takes a round trip, and the replica goes on sending until it arrives. A file that comes into use in that
# time must not go stale. See unsubscribes.py.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
here=$(dirname "$0")
export TRIP_MS=200

start_pactd
start_mount "$WORK/near"
python3 "$here/../support/slow_link.py" "$PORT" 1000000000 "$TRIP_MS" >"$WORK/port" &
eventually test -s "$WORK/port" || fail "the slow link does not start"
mount_at "$WORK/far" "127.0.0.1:$(<"$WORK/port")"
value_of "$WORK/far/.pact/session" session || fail "the mount names no session"
session=$VALUE

follows_file() { python3 "$here/unsubscribes.py" "$1" "$WORK/near" "$WORK/far"; }
check "a file follows whose directory is listed again" follows_file path
check "a file follows that is opened by its handle" follows_file handle
check "an open file follows that is renamed into the directory" follows_file rename
check "an open file follows whose only name is a new link in the directory" follows_file link
check "the mount has kept its session" grep -qx "session $session" "$WORK/far/.pact/session"

stop_mount "$WORK/far"
stop_mount "$WORK/near"
stop_pactd
finish
