#!/bin/bash
# Each write that does not arrive is told: by the write, or else by the file's next fsync, and by the log and the metrics.
# The cases are in lost_writes.py.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: default essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

a=$WORK/a team=$WORK/team KEYS=$WORK/keys
patient=session_timeout=300s,commit=1h
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$a" -o $patient
start_mount "$WORK/b" -o $patient
mkdir -p "$a/quota/team"
echo 'bytes 1000' >"$a/quota/.pact/quota"
ctl grant --key-out "$WORK/team.key" team /quota/team rw >/dev/null
start_mount "$team" -o "$patient,key=$WORK/team.key,memory=512K"
play() { python3 -B "$(dirname "$0")/lost_writes.py" "$2" "$1" "$WORK/b" "${@:3}"; } # MOUNT CASE [ARGUMENT]

check "the write fails that exceeds the quota, and no earlier one" play "$a" forecast
check "a rewrite counts only by its growth" play "$a" full_rewrite
check "room that another host has just made counts" play "$a" freed_room
for mnt in "$a" "$team"; do
    check "${mnt##*/}: a loss at the close fails one fsync, through any name" play "$mnt" lost_at_close
    check "${mnt##*/}: the log names a new file that is lost" play "$mnt" new_file
done
check "the loss of a new file fails one fsync, although the file is gone by then" play "$a" removed_file
check "a loss that a write or an fsync has reported is over" play "$a" reported
check "a rewrite ends a loss, but an append or a change in place does not" play "$a" rewritten
check "a change of names or attributes does not fail for another process's loss" play "$a" stranger
check "a killed writer's truncation is logged, and fails no fsync" play "$a" killed
if needs resent_calls; then
    check "the next worker reports old and new losses" play "$a" worker_dies "$(worker_of "$(mount_pid "$a")")"
fi
check "the metric counts 200 losses" play "$team" flood
stop_mount "$team"
named=$(grep -c 'is lost' "$team.log") summed=$(awk '/more writes were lost/ { sum += $2 } END { print sum + 0 }' "$team.log")
check "the log names some, and counts the others" test "$named" -lt 150 -a $((named + summed)) -eq 202

stop_mount "$a"
stop_mount "$WORK/b"
stop_ensemble
finish
