#!/bin/bash
# pactctl leave with --config-dir: what it refuses, what it ends and deletes, and that it can be run again.
# Label: default
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

files() { find "$WORK/$1" -maxdepth 1 -type f -printf '%f\n' | sort | xargs; }
kept() { find "$WORK/$1/data" -path '*/former-*/meta' | wc -l; }
runs() { kill -0 "${REPLICA_PIDS[$1]}"; }
said() { grep -qF -- "$1" "$WORK/out"; }
misses() { [[ $(at "$1" -j status) == *"\"id\":$2,\"role\":\"unreachable\""* ]]; }

exits 2 "acts on this host" on 1 leave 2
exits 0 "belongs to no cluster" on 1 leave
check "that creates no directory" test ! -e "$WORK/1"

echo "# the last copy"
found
on 1 create /kept yes >/dev/null
exits 1 "replica 1 is the last member" on 1 leave --delete-data
gives "the host still serves" yes on 1 get /kept

echo "# the majority"
join_members 2 3
stop 3
eventually misses 1 3 || fail "the loss of replica 3 is not noticed"
mount_host 1
exits 1 "would not be a majority" on 1 leave
gives "the mount still serves" yes cat "$WORK/1.mnt/kept"
start 3
eventually have_voters 1 2 3 || fail "replica 3 does not come back"

echo "# the first member leaves, and is interrupted by a mount that is in use"
on 1 mkdir /web && on 1 invite --grant web /web rw >/dev/null
printf 'silence = 200\nrecover = no\n' >>"$WORK/1/pactd.conf"
exec 7<"$WORK/1.mnt/kept"
exits 1 "cannot unmount $WORK/1.mnt" on 1 leave
exec 7<&-
check "the member was removed first" eventually have_voters 2 3
status_is 0 on 1 leave
check "the output names the kept data" said "kept in $WORK/1/data/former-"
check "the output says how to change replica.key" said "keygen --after"
mount_has_ended 1
replica_has_ended 1
gives "only pactd.conf and the data are left" $'data\npactd.conf' ls -A "$WORK/1"
gives "pactd.conf keeps the other settings" $'history = 24h\n'"data = $WORK/1/data"$'\nsilence = 200' \
    grep -v '^#' "$WORK/1/pactd.conf"
gives "a second leave does nothing" "{\"config_dir\":\"$WORK/1\",\"left\":false,\"id\":null,\"kept_data\":null}" on 1 -j leave
gives "the data is kept" 1 kept 1

echo "# the host joins again, as replica 4"
on 2 invite --replica >"$WORK/invitation"
check "join takes the host" on 1 join --address 127.0.0.1 - <"$WORK/invitation"
start 1
check "the new member votes" on 2 member add 4=127.0.0.1:7281:7181
gives "the new member has the tree" yes at 1 get /kept

echo "# a member that was replaced leaves its successor alone"
on 2 member replace 4=127.0.0.9:7281:7181 2>/dev/null &
eventually not at 1 health || fail "the replaced member still serves"
check "the replaced member leaves" on 1 leave --delete-data
kill $! && wait $!
replica_has_ended 1
gives "--delete-data deletes all copies" lock ls -A "$WORK/1/data"
check "the successor is still listed" grep -q 127.0.0.9:7181 <(on 2 status)
gives "member remove prints nothing on standard output" '' eval "on 2 member remove 4 2>$WORK/out"
check "member remove says how to change replica.key" said "keygen --after"

echo "# a host that only mounts"
on 2 invite >"$WORK/invitation"
on 5 join --name laptop - <"$WORK/invitation" >/dev/null
cp "$WORK/5/mount.key" "$WORK/laptop.key"
mount_host 5
exits 0 "has left its cluster" on 5 leave
mount_has_ended 5
gives "no file is left" '' files 5
exits 1 "key" on 2 -k "$WORK/laptop.key" ls /
check "the name is free again" on 5 join --name laptop - <"$WORK/invitation"
on 2 host revoke laptop
exits 0 "has left its cluster" on 5 leave
gives "only the keys of the two members are left" 2 grep -c '"key":"own"' <(on 2 -j hosts)

echo "# the cluster is gone"
stop 3
eventually not at 2 health || fail "one of two members still leads"
exits 1 "--force leaves all the same" on 2 leave
check "the replica still runs" runs 2
check "--force leaves" on 2 leave --force
replica_has_ended 2
gives "the data is kept" 1 kept 2
check "init takes the host" on 2 init 127.0.0.2
finish
