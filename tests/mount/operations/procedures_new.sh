#!/bin/bash
# The procedures of pactfs-operations(7) work as written on a new ensemble.
# shellcheck source=tests/mount/operations/procedures.common
. "$(dirname "$0")/procedures.common"

# Leaves the directory of an embedded replica in $WORK/host-1/alone, and its keys on the operator's host.
become_one() {
    local alone=$WORK/host-1/alone
    stop_mount "$mnt"
    stop_ensemble
    KEYS='' DATA=$alone start_embedded "$mnt"
    rm "$(etc 0)"/*.key
    cp -p "$alone"/*.key "$(etc 0)"
    SERVERS=embedded:$alone furnish
    stop_mount "$mnt"
}

found 1=1 2=2 3=3
run_procedures
