#!/bin/bash
# examples/basic/fair_lock.py leaves no entry after an exception, although its process lives on.
# This test runs without reloads, because it stops its replica.
. "$(dirname "$0")/../support/lib.sh"
here=$(realpath "$(dirname "$0")")
meets() { PYTHONPATH=$here/../../../examples/basic timeout 60 /usr/bin/python3 -B "$here/fair_lock_errors.py" "$1" "$WORK/${2:-a}/$1"; }

start_pactd
start_mount "$WORK/a" -o session_timeout=300s,op_timeout=60s
check "an exception of the work reaches the caller" meets work
check "so does the error of a wrong path" meets no_directory
check "a waiter that gives up leaves the holder's entry" meets alarm
check "a timeout leaves no entry, and fencing numbers grow" meets time_limit
check "SIGTERM raises LockLost only if the lock is lost" meets sigterm
check "Ctrl-C leaves no entry, whenever it comes" meets interrupts
check "nor does a lack of descriptors" meets descriptors

start_mount "$WORK/impatient" -o session_timeout=300s,op_timeout=3s
mkfifo "$WORK/go"
exec {go}<>"$WORK/go"
meets timeout impatient <&"$go" >"$WORK/said" &
program=$!
eventually grep -qx ready "$WORK/said"
freeze "$PACTD_PID"
echo >&"$go"
check "attempts fail while an outage lasts" eventually grep -qx failed "$WORK/said"
kill -CONT "$PACTD_PID"
eventually sync "$WORK/impatient"
echo >&"$go"
wait $program
check "  and the entry of the mkdir that timed out is removed afterwards" test $? = 0
finish
