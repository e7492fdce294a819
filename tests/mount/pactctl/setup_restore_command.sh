#!/bin/bash
# pactctl restore with --config-dir, on one member after another: with lost data, over a running cluster, and twice.
# Label: default
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

has_saved() { grep -q "^members = .*$2=[^,]*/voter" "$WORK/$1/pactd.conf.saved/members"; }
has_staged() { compgen -G "$WORK/$1/data/restore*"; }
shows() { [[ $(at "$1" ls / | xargs) == "$2" ]]; }
restore_on() { # H OPTION...
    check "restore ${*:2} on host $1" on "$1" restore "${@:2}" "$WORK/backup" || finish
    replica_has_ended "$1"
    start "$1"
}

echo "# the only member loses its data"
found
on 1 create /first yes >/dev/null
on 1 backup "$WORK/backup" >/dev/null || fail "no backup is made"
eventually has_saved 1 1 || fail "the only member does not save itself"
stop 1
rm -r "$WORK/1/data"
start 1
check "the replica founds no cluster, and names the ways out" \
    eventually logged 1 'founds no second cluster.*pactctl restore.*pactctl leave --force'
check "the replica serves nobody" not on 1 health
cp "$WORK/backup" "$WORK/early"
head -c -1 "$WORK/backup" >"$WORK/cut"
exits 1 "$WORK/cut" on 1 restore "$WORK/cut"
exits 1 "configures no member" on 9 restore "$WORK/backup"
exits 2 "restore takes [--force | --again] FILE" on 1 restore
restore_on 1
check "the member has the backup" eventually shows 1 first
check "the replica deletes its copy of the backup" eventually not has_staged 1

echo "# a running cluster goes back to a backup"
join_members 2 3
on 1 create /second yes >/dev/null
on 1 backup "$WORK/backup" >/dev/null || fail "no backup is made"
on 1 create /third yes >/dev/null
for host in 1 2 3; do eventually has_saved $host 3 || fail "host $host does not save the members"; done
exits 1 "this member still has the data" on 1 restore "$WORK/backup"
mount_host 1
restore_on 1 --force
mount_has_ended 1
check "the replica does not rejoin the old cluster" eventually logged 1 'waits for pactctl restore on replica [23]'
restore_on 1 --force
restore_on 2 --force
restore_on 3 --force
check "all members vote" eventually have_voters 1 2 3
for host in 1 2 3; do check "host $host has the backup" shows $host 'first second'; done
check "the old data is kept" grep -rqa third "$WORK"/1/data/former-*

echo "# the same command again"
on 1 create /fourth yes >/dev/null
mount_host 2
exits 0 "already been restored" on 2 restore --force "$WORK/backup"
gives "the later write and the mount stay" yes cat "$WORK/2.mnt/fourth"
stop_mount "$WORK/2.mnt"

echo "# all members lose their data"
stop 1 2 3
[[ ! ${PACT_SOAK:-} ]] || exits 1 "has the data of a replica" on 1 restore "$WORK/backup"
rm -r "$WORK"/[123]/data
start 1 2 3
restore_on 1
check "all members vote" eventually have_voters 1 2 3
gives "a member that got the backup from the leader is left alone" "{\"id\":2,\"kept_data\":null,\"started\":false" \
    cut -d, -f1-3 <(on 2 -j restore - <"$WORK/backup")
check "host 2 has the backup" shows 2 'first second'

if [[ ${PACT_SOAK:-} ]]; then
    echo "# back to the same backup once more"
    on 1 create /fifth yes >/dev/null
    for host in 3 2 1; do restore_on $host --again; done
    check "all members vote" eventually have_voters 1 2 3
    check "the later write is gone" shows 1 'first second'

    echo "# a backup from before two members joined"
    cp "$WORK/early" "$WORK/backup"
    for host in 1 2 3; do restore_on $host --force; done
    check "the first host has the backup" eventually shows 1 first
    check "the key of a later host is refused" not on 2 ls /
    check "another such member gets a shared key" on 3 -k "$WORK/3/replica.key" rekey --key-out "$WORK/new.key" mount
    mv "$WORK/new.key" "$WORK/3/mount.key"
    check "that member invites the host again" on 2 join - < <(on 3 invite --once)
    check "that host has the backup" eventually shows 2 first
fi
stop 1 2 3
finish
