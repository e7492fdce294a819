#!/bin/bash
# The procedures of pactfs-operations(7) work on hosts that pactctl init and join set up, whose pactd.conf has only the
# members of its first day. Each block of commands is run twice.
# Label: soak
# shellcheck source=tests/mount/operations/procedures.common
. "$(dirname "$0")/procedures.common"
TWICE=1 HAS_OWN_KEY=([2]=1 [3]=1)

set_up() { in_host "$1" "$PACT_BIN/pactctl" --config-dir "$(etc "$1")" "${@:2}"; }
has_saved_all() { grep -q '^members = 1=.*,2=.*,3=[^,]*/voter' "$(etc "$1")/pactd.conf.saved/members"; }

# Leaves the last replica's directory and key in $WORK/host-1/alone.
become_one() {
    stop_mount "$mnt"
    for id in 3 2; do
        check "host $id leaves" set_up "$id" leave --delete-data
        ended "${REPLICA_PIDS[id]}" "replica $id"
        unset "REPLICA_PIDS[id]"
    done
    stop 1
    mkdir "$WORK/host-1/alone"
    mv "$(data 1)" "$WORK/host-1/alone/data"
    cp -p "$(etc 1)/replica.key" "$WORK/host-1/alone"
}

for id in 1 2 3; do install_package $id; done
set_up 1 init 10.0.0.1 >/dev/null || fail "init fails"
start 1
eventually set_up 1 health || fail "the first replica does not lead"
for id in 2 3; do
    set_up 1 invite --replica | set_up $id join - >/dev/null || fail "host $id cannot join"
    start $id
    set_up 1 member add "$(list_of $id=$id)" || fail "host $id gets no vote"
done
for id in 1 2 3; do eventually has_saved_all $id || fail "host $id does not save the members"; done
cp -p "$(etc 1)"/*.key "$(etc 0)"
servers 1 2 3
furnish
run_procedures
