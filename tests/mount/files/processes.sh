#!/bin/bash
# Siblings, a parent with its workers, the heirs of a daemon, and threads take turns on one file, and get the results of
# tmpfs. The calls, and the few differences that the manual states, are in fsx/processes.py.
#
# SEEDS="N …" plays those sequences again, and COUNT=N plays so many in each lane. WITHOUT="NAME …" leaves calls, shapes
# or locks out.
# Label: default essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"

mount_tmpfs
start_pactd
start_mount "$WORK/there" -o "$PATIENT"
count=${COUNT:-$(repeated 200)}
# The sequences mostly wait for rewrites, so several run at once. An unlock commits the buffers of its whole mount, so
# each lane has a mount of its own.
commits=(1s 1s 1s 1s 100ms 0)
lanes=()
for lane in "${!commits[@]}"; do
    start_mount "$WORK/$lane" -o "$PATIENT,commit=${commits[lane]}"
    PACT_SEED=$((PACT_SEED + lane * count)) python3 -B "$FSX/processes.py" "$count" "$WORK"/{tmpfs,"$lane",there} \
        >"$WORK/$lane.out" 2>&1 </dev/null &
    lanes+=($!)
done
for lane in "${!commits[@]}"; do
    status=0
    wait "${lanes[lane]}" || status=$?
    sed 's/^/# /' "$WORK/$lane.out"
    check "lane $lane: with commit=${commits[lane]}, the processes get the results of tmpfs" test "$status" = 0
    stop_mount "$WORK/$lane"
done
stop_mount "$WORK/there"
stop_pactd
finish
