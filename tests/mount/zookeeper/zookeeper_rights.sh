#!/bin/bash
# Tests rights between ZooKeeper clients and the users of mounts: who may remove a znode, what a znode keeps when an
# editor replaces it, and for which hard links a client gets events.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
port=$(free_ports 1)
start_ensemble 1 --zookeeper "$port"
start_mount "$WORK/mnt"
refused="error -102"
for name in anybody app member; do
    begin $name
done
cd "$WORK/mnt" || exit 1
zk anybody connect "$port" >/dev/null
zk app connect "$port" >/dev/null

echo "# what a mount made"
mkdir -m 1777 tmp
mkdir -m 777 queue
mkdir empty
touch config tmp/mine queue/job
for path in /config /empty /tmp/mine; do
    is "$path stays" "$refused" anybody delete $path
done
is "unless the mode lets others remove it" "done" anybody delete /queue/job
for path in /theirs /tmp/theirs; do
    is "clients create" $path app create $path x
    is "and remove what clients made" "done" anybody delete $path
done

echo "# editors"
zk app auth digest app:secret >/dev/null
zk app create /app >/dev/null
# edits COMMAND...: The command changes 1 to 2 in a znode that only `app` may use.
edits() {
    zk app create /app/f 1 >/dev/null
    zk app restrict /app/f auth '' >/dev/null
    sync .
    check "$*" "$@" app/f
    check "the mount shows the ACL" grep -q ^digest:app: <(getfattr --only-values -n user.pact.acl app/f)
    is "the client reads the change" 2 app get /app/f
    check "and writes" test "$(zk app set /app/f 3)" -gt 0
    is "others are kept out" "$refused" anybody get /app/f
    is "and the client removes it" "done" app delete /app/f
}
# shellcheck disable=SC2317  # called by check
save_as_vim() { python3 -c 'import os, sys; f = sys.argv[1]; os.rename(f, f + "~"); open(f, "w").write("2"); os.unlink(f + "~")' "$1"; }
edits sed -i s/1/2/
edits sed -i.bak s/1/2/
edits save_as_vim
zk app create /app/leader 1 ephemeral >/dev/null
sync .
sed -i s/1/2/ app/leader
save_as_vim app/leader
is "an ephemeral that was edited is still the client's" /app/leader app ephemerals
zk app close >/dev/null
check "and goes with its session" eventually test ! -e app/leader
zk anybody create /taken x >/dev/null
sync .
mv taken taken.old
(umask 077 && echo secret >taken)
is "a file that another process puts at the name is not an edit" "$refused" anybody get /taken
chmod 755 "$WORK"
(umask 077 && echo secret >queue/roots)
zk anybody create /queue/bait x >/dev/null
sync .
check "a user renames root's file over a znode" setpriv --reuid 1234 --regid 1234 --clear-groups mv -f queue/roots queue/bait
is "which does not open it to clients" "$refused" anybody get /queue/bait

echo "# a hard link in a closed directory"
mkdir -m 700 board
mkdir team
zk anybody watch / 1 >/dev/null
printf 1 >board/offer
printf 1 >team/list
zk anybody events_so_far >/dev/null
# link_and_change CLIENT: Each file gets a name on the other side of the border, is written, and loses that name again.
link_and_change() {
    ln board/offer team/shared
    is "a file is read by the open name" 1 "$1" get /team/shared
    is "but not by the closed one" "$refused" "$1" get /board/offer
    ln team/list board/copy
    is "whichever is older" "$refused" "$1" get /board/copy
    is "only the open name is announced" "created /team/shared" "$1" events_so_far
    printf 1 >board/offer
    printf 1 >board/copy
    is "also for changes" "changed /team/shared, changed /team/list" "$1" events_so_far
    zk "$1" watch_again exist /board/copy >/dev/null
    rm team/shared board/copy
    is "and for removals" "deleted /team/shared" "$1" events_so_far
    mv board/offer team/offer
    mv team/offer board/offer
    is "and for moves" "created /team/offer, deleted /team/offer" "$1" events_so_far
}
link_and_change anybody
zk anybody close >/dev/null

echo "# a hard link outside a grant"
chmod 777 board team
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null
ctl grant team /queue rw
stop_replica 1
start_replica 1 --zookeeper "$port" --zookeeper-as team
eventually leader || fail "nobody leads"
eventually touch config || fail "the mount does not come back"
is "a client of the team" new member connect "$port"
zk member watch / 1 >/dev/null
link_and_change member

echo "# ephemerals out of reach"
zk member create /team/moved x ephemeral >/dev/null
zk member create /queue/revoked x ephemeral >/dev/null
zk member create /team/linked x ephemeral >/dev/null
sync .
mv team/moved board/moved
ln team/linked board/linked
mv board/linked board/first
ln board/first team/second
rm team/linked
ctl revoke team /queue
is "are listed only by names within the grant" /team/second member ephemerals
is "cannot be read" "$refused" member get /queue/revoked
is "but can be removed" "done" member delete /queue/revoked
zk member close >/dev/null
check "and go with the session" eventually test ! -e board/moved -a ! -e board/first

cd / || exit 1
stop_mount "$WORK/mnt"
stop_ensemble
finish
