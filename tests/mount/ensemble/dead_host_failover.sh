#!/bin/bash
# A new leader lets no session expire while it takes over, but it does so afterwards. A dead host therefore loses its lock
# after a failover under writes, and also after a single replica has had a full disk.
. "$(dirname "$0")/../support/lib.sh"

# The host dies after the command, so its session cannot expire earlier. Its mount dies first, so nobody releases the lock.
lock_and_die() { # MNT COMMAND...
    local holder
    start_mount "$1" -o session_timeout=3s
    (exec 9<"$1/lock" && flock 9 && touch "$1.held" && exec sleep infinity) &
    holder=$!
    eventually test -e "$1.held" || fail "the lock is not taken"
    "${@:2}"
    kill_hard "$(mount_pid "$1")"
    kill_hard $holder
}

echo "# a failover under writes"
start_ensemble 3
ctl create /lock x >/dev/null
start_mount "$WORK/survivor"
mkdir "$WORK/survivor/pace"
"$PACT_TESTS/pace" "$WORK/survivor/pace" >/dev/null &
pace=$!
first=$(leader)
lock_and_die "$WORK/first" kill_replica "$first"
check "the survivor gets the lock" eventually flock -n "$WORK/survivor/lock" true
kill_hard $pace
stop_mount "$WORK/survivor"
stop_ensemble

echo "# a single replica with a full disk"
mkdir "$WORK/disk"
mount -t tmpfs -o size=60m none "$WORK/disk" || exit 1
MOUNT_PIDS["$WORK/disk"]='' # It is unmounted at exit.
DATA=$WORK/disk/data
start_pactd
ctl create /lock x >/dev/null && ctl create /value x >/dev/null
start_mount "$WORK/survivor"
head -c 1000000 /dev/urandom >"$WORK/value"
eventually test -e "$DATA/log-0000000000000002" || fail "no segment is made ahead"
cat /dev/zero >"$WORK/disk/fill" 2>/dev/null
is_full() { grep -q 'error the disk is full' "$WORK/pactd.log"; }
fill_log() {
    until is_full; do ctl set /value - <"$WORK/value" 2>/dev/null; done &
    eventually is_full || fail "the disk does not become full"
}
lock_and_die "$WORK/second" fill_log
rm "$WORK/disk/fill"
check "the survivor gets the lock when there is space" eventually flock -n "$WORK/survivor/lock" true
stop_mount "$WORK/survivor"
stop_pactd
finish
