#!/bin/bash
# `pactctl revert` gives a client's znode its old version if nobody has written it since, and otherwise a version above the last.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

run() { [[ $(zk a "$@") != @(error|broken)* ]] || fail "the client cannot $*"; }
make_at_5() { run create "$1" first && run set_many "$1" 5; }
stat_exceeds() { check "the $2 of $1 is above $3" test "$(zk a stat "$1" "$2")" -gt "$3"; }
revert() { ctl revert "$@" >"$WORK/out" 2>"$WORK/warnings" || fail "revert $*: $(<"$WORK/warnings")"; }

port=$(free_ports 1)
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_pactd --key "$KEYS/replica.key" --zookeeper "$port"
begin a
run connect "$port"
run create /app
for name in same written reborn twice grown emptied parent parent/child moved moved/child; do make_at_5 /app/$name; done
run set /app/emptied ''
run restrict /app/same world anyone
when=$(ctl sync) mtime=$(zk a stat /app/parent mtime)
ctl backup "$WORK/backup" >/dev/null

for name in written twice moved/child; do run set_many /app/$name 10; done
run create /app/grown/child
for _ in 1 2 3 4; do
    last_number=$(zk a create /app/parent/ '' sequential)
    run delete "$last_number"
done
cversion=$(zk a stat /app/parent cversion)
for name in same written reborn twice emptied parent/child parent; do run delete /app/$name; done
for name in reborn twice; do run create /app/$name again; done
run delete /app/twice
start_mount "$WORK/mnt"
mv "$WORK/mnt/app/moved" "$WORK/mnt/elsewhere" || fail "the directory is not moved"

echo "# one directory"
above=$(zk a stat /app cversion)
revert --to "$when" /app/parent
stat_exceeds /app cversion "$above"
stat_exceeds /app/parent cversion "$cversion"
stat_exceeds /app/parent mtime "$mtime"
check "no sequence number is repeated" test "$(zk a create /app/parent/ '' sequential)" \> "$last_number"

echo "# the whole tree"
revert --to "$when" /app
check "there is no warning" test ! -s "$WORK/warnings"
for name in same grown parent parent/child moved; do is "$name has its old version" 5 a stat /app/$name version; done
is "so has an empty file" 6 a stat /app/emptied version
is "the version of the ACL is back too" 1 a stat /app/same aversion
for name in written twice moved/child; do stat_exceeds /app/$name version 15; done
stat_exceeds /app/reborn version 5
check "the tree is the old one" ctl revert -n --exit-code --to "$when" /app

echo "# a version that a revert has set"
version=$(zk a stat /app/written version)
run delete /app/written
revert --to "$when" /app/written
stat_exceeds /app/written version "$version"

echo "# an undo"
mkdir "$WORK/nothing"
undo=$(ctl apply --delete "$WORK/nothing" /app | grep -oP -- '--undo \K\S+')
revert --undo "$undo" /app
is "the version is back" 5 a stat /app/same version

echo "# a granted key"
mkdir "$WORK/team"
ctl grant --key-out "$WORK/team/mount.key" team /app rw >/dev/null || fail "no grant"
make_at_5 /app/of-team
when=$(ctl sync)
run set_many /app/of-team 10
run delete /app/of-team
KEYS=$WORK/team revert --to "$when" /app
stat_exceeds /app/of-team version 15

echo "# more ends than the command looks at"
run create /many
for i in {1..34}; do run create "/many/$i" first; done
when=$(ctl sync)
for i in {1..34}; do run set_many "/many/$i" 3 && run delete "/many/$i"; done
revert --to "$when" /many
for i in 1 34; do stat_exceeds /many/$i version 3; done
check "the command warns of the versions that it has estimated" grep 'unknown for 2 of the znodes' "$WORK/warnings"

echo "# a backup"
run delete /app/same
revert --from "$WORK/backup" /app
is "the znode has the backup's version" 5 a stat /app/same version
check "the command warns" grep 'last version is unknown for 1 of the znodes, such as /app/same' "$WORK/warnings"
finish
