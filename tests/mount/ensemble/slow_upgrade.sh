#!/bin/bash
# Replicas of release 1.2.0 send no beacons. With slow disks, an old and a new replica must still elect either one as their leader.
# Label: costly
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/disks.common
. "$(dirname "$0")/../support/disks.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
find_released 07443086e06a || skip "$RELEASED"

writes() { ctl create "/$SRANDOM" ''; }

# With equal logs, the replica with the higher id is elected.
for which in lower higher; do
    rm -rf "$WORK"/data-?
    PACT_BIN=$RELEASED start_ensemble 3
    eventually all_follow || fail "nobody leads"
    leader=$(leader)
    mapfile -t followers < <(seq 3 | grep -vx "$leader")
    if [[ $which == lower ]]; then new=${followers[0]}; else new=${followers[1]}; fi
    stop_replica "$new"
    start_replica "$new"
    eventually all_follow || fail "the new replica does not follow"
    slow_down 500ms "${followers[@]}"
    kill_replica "$leader"
    check "the replica with the $which id is new: a write ends" eventually writes
    check "the two replicas agree" eventually same_digests
    speed_up "${followers[@]}"
    stop_ensemble
done
finish
