#!/bin/bash
# The procedures of pactfs-operations(7) work as written on an ensemble whose members and keys have changed. Each host
# still has the list of members of its first day, as the page allows.
# shellcheck source=tests/mount/operations/procedures.common
. "$(dirname "$0")/procedures.common"

# Leaves the last replica's directory and key in $WORK/host-1/alone.
become_one() {
    stop_mount "$mnt"
    for id in 3 2; do
        check "replica $id is removed" ctl member remove "$id"
        stop "$id"
    done
    stop 1
    mkdir "$WORK/host-1/alone"
    mv "$(data 1)" "$WORK/host-1/alone/data"
    cp -p "$(etc 1)/replica.key" "$WORK/host-1/alone"
}

found 1=1 2=12 5=15
replace_replica_key 1 12 15
follow_block 0 'Changing keys' 'rekey --key-out' web=mount

configure 3 3 "$(list_of 1=1 2=12 3=3 5=15)"
start 3
check "a member is added" ctl member add "$(list_of 3=3)"
check "another is removed" ctl member remove 5
stop 15 12
configure 2 2 "$THREE"
start 2
servers 1 2 3
check "a third is replaced" ctl member replace "$(list_of 2=2)"
run_procedures
