#!/bin/bash
# A reload reaches its own mount, although earlier mounts with the same device number are still ending.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

mkdir "$WORK/connections"
mount -t fusectl none "$WORK/connections" || fail "the connections cannot be looked at"
trap 'umount "$WORK/connections"; cleanup' EXIT
start_pactd
workers=()
for i in {1..8}; do
    start_mount "$WORK/old-$i"
    workers+=("$(worker_of "$(mount_pid "$WORK/old-$i")")")
    connection=$WORK/connections/$(mountpoint -d "$WORK/old-$i" | cut -d: -f2)
    freeze "$PACTD_PID" # The worker then waits for the end of its session.
    umount -c "$WORK/old-$i" || fail "the mount stays"
    happens_within 1 test ! -e "$connection" # Another test's mount may take the number.
    freeze "${workers[-1]}"
    kill -CONT "$PACTD_PID"
done
start_mount "$WORK/new"
check "the reload succeeds" "$PACT_BIN/pactfs" --reload "$WORK/new"
check "no earlier mount has taken the request" not grep reload "$WORK"/old-*.log
kill -CONT "${workers[@]}"
for i in {1..8}; do ended "$(mount_pid "$WORK/old-$i")" "an earlier mount"; done
stop_mount "$WORK/new"
stop_pactd
finish
