#!/bin/bash
# A call that waits for another process's rewrite holds up neither that writer nor the mount, and its wait has an end.
# The cases are in waits.py.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/a" -o session_timeout=300s
play() { python3 -B "$(dirname "$0")/waits.py" "$1" "$WORK/a" "${@:2}" >"$WORK/ms"; }
within() { # MILLISECONDS NAME CASE [PID]
    check "$2" play "${@:3}"
    echo "# $(<"$WORK/ms") ms"
    timed check "that takes less than $1 ms" test "$(<"$WORK/ms")" -lt "$1"
}

within 3000 "500 calls wait, and the writer finishes" crowd
within 5000 "500 threads rewrite one file in turn" rewriters
within 2000 "the wait for a stopped writer ends" stopped
within 800 "a kill ends a wait" killed
within 2000 "a signal with a handler fails no call" handled
if needs resent_calls; then
    within 5000 "the next worker answers a waiting call" worker_dies "$(worker_of "$(mount_pid "$WORK/a")")"
fi
stop_reloads
within 4000 "a wait ends without a majority" no_majority "$PACTD_PID"

stop_mount "$WORK/a"
stop_pactd
finish
