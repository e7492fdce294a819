#!/bin/bash
# With `-o cache=FILE`, no single replica makes the mount remove its copy or show something older: not one that lags, and
# not one with an empty or foreign data directory. The ensemble does, when it revokes the key or is restored.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys mnt=$WORK/mnt FILE=$WORK/saved/file
first() { echo "${SERVERS%%,*}"; }
# boot SERVERS KEY
boot() { mount_at "$mnt" "$1" -o "key=$2,keep=/app,cache=$FILE"; }
shows() { [[ $(<"$mnt/app/config") == "$1" ]]; }
is_saved() { grep -qa "$1" "$FILE"; }
serves_copy() { value_of "$mnt/.pact/session" cache_age_ms; }
is_refused() { grep -q 'no replica takes this mount' "$mnt.log"; }
kill_all() { for i in "${!REPLICA_PIDS[@]}"; do kill_replica "$i"; done; }
start_all() {
    for i in 1 2 3; do start_replica $i "$@"; done
    eventually all_follow || fail "a replica does not follow"
}
# start_first_alone [OPTION...]: an ensemble of one, at the address of replica 1
start_first_alone() {
    mv "$WORK/data-1" "$WORK/aside"
    ENSEMBLE=${ENSEMBLE%%,*} start_replica 1 "$@"
    eventually leads 1 || fail "the lone replica does not lead"
}
put_first_back() { kill_replica 1 && rm -r "$WORK/data-1" && mv "$WORK/aside" "$WORK/data-1"; }
# save SERVERS KEY TEXT: leaves a mount running whose file has the text
save() {
    ctl set /app/config "$3" >/dev/null || fail "no write"
    boot "$1" "$2"
    eventually is_saved "$3" || fail "the file is not written"
}
survives() { # WHAT TEXT SERVERS KEY [CONDITION]
    check "$1 refuses the mount" eventually "${5:-is_refused}"
    stop_mount "$mnt"
    check "$1: the running mount has kept its file" is_saved "$2"
    boot "$3" "$4"
    check "$1: the next mount serves the copy" shows "$2"
    stop_mount "$mnt"
    check "$1: the file is still there" is_saved "$2"
}

"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
ctl create -p /app/config backed-up >/dev/null || fail "nothing is created"
for name in app spare; do ctl grant --key-out "$WORK/$name.key" $name /app r >/dev/null || fail "no grant"; done
ctl backup "$WORK/backup" >/dev/null || fail "no backup"
eventually same_digests || fail "a replica lags behind"

echo "# a replica that lags"
freeze "${REPLICA_PIDS[1]}"
eventually leader_now || fail "nobody leads"
others=${SERVERS#*,}
SERVERS=$others save "$others" "$KEYS/mount.key" newer
stop_mount "$mnt"
kill_replica 2
kill_replica 3
kill -CONT "${REPLICA_PIDS[1]}"
boot "$SERVERS" "$KEYS/mount.key"
check "the mount shows its copy, and not the replica's older tree" shows newer
check "its status says that it is stale" grep -qx 'stale 1' "$mnt/.pact/session"
start_replica 2
check "it goes on when there is a leader" eventually not serves_copy
stop_mount "$mnt"
start_replica 3
eventually all_follow || fail "a replica does not follow"

echo "# one empty replica, which is the only one that the mount names"
save "$(first)" "$WORK/app.key" precious
kill_all
mv "$WORK/data-1" "$WORK/aside"
start_replica 1
is_unknown() { grep -q 'turned away: the replica does not know the key' "$WORK/replica-1.log"; }
survives "an empty replica" precious "$(first)" "$WORK/app.key" is_unknown
for i in 2 3; do start_replica $i; done
kill_replica 1
eventually leader || fail "nobody leads"
boot "$(first)" "$WORK/app.key"
check "a mount finds the other members in its file" eventually not serves_copy
stop_mount "$mnt"
rm -r "$WORK/data-1" && mv "$WORK/aside" "$WORK/data-1"
start_replica 1
eventually all_follow || fail "a replica does not follow"

echo "# one replica of a foreign cluster"
save "$(first)" "$KEYS/mount.key" ours
kill_all
start_first_alone
survives "a foreign replica" ours "$(first)" "$KEYS/mount.key"
boot "$SERVERS" "$KEYS/mount.key"
check "a mount that names all members serves the copy too" shows ours
stop_mount "$mnt"
put_first_back
start_all

echo "# keys that are revoked"
save "$(first)" "$WORK/app.key" revoked
ctl revoke app >/dev/null || fail "no revocation"
check "a running mount removes its file" eventually test ! -e "$FILE"
stop_mount "$mnt"
save "$(first)" "$WORK/spare.key" revoked
stop_mount "$mnt"
ctl revoke spare >/dev/null || fail "no revocation"
eventually same_digests || fail "a replica lags behind"
kill_replica 3
said=$("$PACT_BIN/pactfs" "$(first)" "$mnt" -o "key=$WORK/spare.key,keep=/app,cache=$FILE" 2>&1)
check "a host that was down is refused by two of three members: $said" test "${said##*revoked}" = ''
check "it has removed its file" test ! -e "$FILE"
start_replica 3

echo "# the cluster is restored"
save "$SERVERS" "$KEYS/mount.key" lost
stop_mount "$mnt"
cp -p "$FILE" "$WORK/lost"
kill_all
start_first_alone --restore "$WORK/backup"
boot "$(first)" "$KEYS/mount.key"
check "a mount shows a cluster that was restored on one of the old addresses" shows backed-up
stop_mount "$mnt"
kill_all
rm -r "$WORK"/data-*
start_all --restore "$WORK/backup"
cp -p "$WORK/lost" "$FILE"
boot "$SERVERS" "$KEYS/mount.key"
check "a mount of a whole restored ensemble shows the older state" shows backed-up
check "the file is replaced" eventually is_saved backed-up
stop_mount "$mnt"

echo "# old copies of all data directories are put back"
stop_ensemble
for i in 1 2 3; do cp -a "$WORK/data-$i" "$WORK/copy-$i"; done
start_all
for i in {1..20}; do ctl set /app/config "$i" >/dev/null; done
save "$SERVERS" "$KEYS/mount.key" lost
stop_mount "$mnt"
kill_all
for i in 1 2 3; do rm -r "$WORK/data-$i" && mv "$WORK/copy-$i" "$WORK/data-$i"; done
start_all
boot "$SERVERS" "$KEYS/mount.key"
check "the mount shows what the ensemble has" shows backed-up
stop_mount "$mnt"
stop_ensemble
finish
