#!/bin/bash
# An unlock or a change of names first commits the bytes that were stored into mappings, and keeps the pages. The cases are in
# mapped_stores.py.
# This test runs without the mode of reloads, because it kills and reloads the workers itself.
# Label: essential threads delays
# Also by name
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs shared_mappings || skip

PATIENT=session_timeout=300s,op_timeout=60s
KEYS=$WORK/keys home=$WORK/home a=$WORK/a b=$WORK/b
mkdir "$KEYS" && "$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
chmod 755 "$WORK"
cp -r "$(dirname "$0")"/{mapped_stores.py,fsx} "$WORK"
start_ensemble 1
start_mount "$b" -o "$PATIENT"
chmod 777 "$b"
AS=()
play() { "${AS[@]}" python3 -B "$WORK/mapped_stores.py" "$@"; } # HERE THERE [CASE...]

start_mount "$a" -o "$PATIENT,commit=1h"
check "on root's mount" play "$a" "$b"
check "a page that was filled before a reload undoes nothing" play "$a" "$b" reload
if needs resent_calls; then
    WORKER=$(worker_of "$(mount_pid "$a")") check "nor does one from before a worker's death" play "$a" "$b" death
    SUPERVISOR=$(mount_pid "$a") WORKER=$(worker_of "$(mount_pid "$a")") \
        check "  and it is refused if another host has changed the file before the next worker" play "$a" "$b" change_between_workers
fi
stop_mount "$a"

start_mount "$a" -o "$PATIENT,commit=0"
PACTD=${REPLICA_PIDS[1]} check "an unlock fails if the kernel holds the pages back, and frees the lock" play "$a" "$b" held_pages
PACTD=${REPLICA_PIDS[1]} check "a page that is filled during the mount's own commit stays" play "$a" "$b" mapped_during_commit
stop_mount "$a"

{ ctl mkdir /team && ctl grant --key-out "$WORK/team.key" team /team rw; } >/dev/null || fail "there is no key"
KEYS='' start_mount "$a" -o "key=$WORK/team.key,root=/team,$PATIENT,commit=1h"
WITHOUT=one_commit check "with a granted key" play "$a" "$b/team"
stop_mount "$a"

# Such a mount cannot tell processes apart, so they cannot own an entry, and nobody is a stranger.
WITHIN=(unshare --pid --fork --kill-child --mount-proc --propagation unchanged)
mount --make-shared "$(findmnt -no TARGET -T "$WORK" | tail -n 1)"
start_mount "$a" -o "$PATIENT,commit=1h"
WITHIN=()
WITHOUT='turn one_commit lease_stays stranger_does_not_wait' check "for hidden callers" play "$a" "$b"
stop_mount "$a"

# The user needs the program, the key, and a /dev/fuse with udev's usual mode.
AS=(setpriv --reuid=65534 --regid=65534 --clear-groups env XDG_RUNTIME_DIR="$home")
install -d -o 65534 "$home" "$home/a"
install -o 65534 "$PACT_BIN/pactfs" "$home"
install -o 65534 -m 600 "$KEYS/mount.key" "$home"
mkdir "$WORK/dev"
mount -t tmpfs dev "$WORK/dev" || fail "nothing can be mounted"
MOUNT_PIDS[$WORK/dev]=''
mknod -m 666 "$WORK/dev/fuse" c 10 229
mount --bind "$WORK/dev/fuse" /dev/fuse
WITHIN=("${AS[@]}")
KEYS=$home PACT_BIN=$home PACT_NO_HANDLES='' start_mount "$home/a" -o "$PATIENT,commit=1h"
WITHIN=()
WITHOUT=one_commit check "on an ordinary user's mount" play "$home/a" "$b"
check "  also if the mount cannot reach its mount point" play "$home/a" "$b" closed_mount_point
stop_mount "$home/a"

stop_mount "$b"
stop_ensemble
finish
