#!/bin/bash
# A new file whose writer is gone must not linger. Only one host would see the file, and it would block its name.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: default delays
. "$(dirname "$0")/../support/lib.sh"

A=$WORK/a B=$WORK/b
start_pactd
start_mount "$A" -o op_timeout=1s,session_timeout=60s
start_mount "$B" -o commit=1h,session_timeout=60s
mkdir "$A/d"

# The stopped replica receives the requests, and applies them when it continues.
create_late() { # NAME
    freeze "$PACTD_PID"
    not touch "$A/d/$1" 2>"$WORK/error" && grep -q 'timed out' "$WORK/error"
}
same_names() { sync "$A" "$B" && [[ $(ls "$A/d") == "$(ls "$B/d")" ]]; }
is_free() { (set -o noclobber && echo new >"$B/d/$1"); }
is_committed() { grep -qx "$1" <<<"$(ctl ls /d)"; }

ls "$A/d" >/dev/null
check "a create times out while the replica is stopped" create_late late
kill -CONT "$PACTD_PID"
check "both hosts list the same names at once" same_names
PATIENCE=20 check "another host can create the name of the create that timed out" eventually is_free late

open_only() { python3 -c 'import os, sys; os.close(os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT))' "$1"; }
check "a create times out before it is repeated" create_late repeated
kill -CONT "$PACTD_PID"
sync "$A"
open_only "$A/d/repeated"
PATIENCE=20 check "the repeated create makes the file, though it writes nothing" eventually is_committed repeated

(exec sleep 600 >"$B/d/passed") &
creator=$!
eventually test -e "$B/d/passed"
check "a create of a file that another host is creating times out" create_late passed
kill -CONT "$PACTD_PID"
sync "$A" "$B"
kill_hard "$creator"
PATIENCE=20 check "the file is committed when neither host has it open" eventually is_committed passed

if needs resent_calls; then
    check "a second create times out" create_late inherited
    kill -9 "$(worker_of "$(mount_pid "$A")")"
    kill -CONT "$PACTD_PID"
    PATIENCE=20 check "both hosts list the same names under a new worker" eventually same_names
    check "another host can create the name that the previous worker left" eventually is_free inherited
fi

exec {writer}>"$B/d/shared"
open_only "$A/d/shared" {writer}>&-
PATIENCE=20 check "a new file that a second host has opened and closed is committed" eventually is_committed shared
echo content >&"$writer"
exec {writer}>&-
has_content() { [[ $(<"$A/d/shared") == content ]]; }
check "the first host's writes to that file arrive" eventually has_content

stop_mount "$A"
stop_mount "$B"
stop_pactd
finish
