#!/bin/bash
# From the last release to these programs, one host after the other, while mounts write: the ensemble's replicas first, then the hosts
# that mount. Each mount has a host of its own. Mounts a and b are old, and mount c is new from the start.
# At each step all three add to one counter under its lock.
# The replicas are replaced in the order follower, leader, follower, and a new one leads an old one as well as the reverse.
# Every write that was acknowledged must be on every replica, once and in order.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/ensemble/upgrade.common
. "$(dirname "$0")/upgrade.common"

find_released || skip "$RELEASED"

# The manual of 1.8.0 asks for these settings. upgrade_back.sh runs without them.
export PACTD_MIN_PROTOCOL=3 PACTFS_MIN_PROTOCOL=3
use "$RELEASED"
start_ensemble 3
first=$(($(leader) % 3 + 1))
for name in a b c; do new_host $name; done
mount_on_replica a "$(leader)"
mount_on_replica b $first
use "$new"
mount_on c
for name in a b c; do
    begin_writing "$WORK/$name" $name
    eventually test -s "$WORK/$name/numbers-$name" || fail "nothing is written"
done
check "all replicas are old: old and new mounts share a lock" count_together
replace $first "$new" "replica $first, a follower, is new"
second=$(leader)
((second != first)) || second=$((first % 3 + 1)) # A busy machine has caused an election.
replace "$second" "$new" "replica $second, which led, is new"
last=$((6 - first - second))
# The two new replicas elect one of themselves while the old one is away.
replace $last "$RELEASED" "replica $last is back, and still old"
check "it follows a new leader" eventually follows $last
replace $last "$new" "replica $last, the last, is new"

echo "# all replicas are new, the hosts that mount are not"
check "the ensemble is at version $newest" eventually versions_are "$newest"
check "old and new mounts share a lock, and read what the others have replaced" count_together
end_writing "$WORK/a" a
stop_mount "$WORK/a"
mount_on a
check "one old mount is left: it writes on" goes_on "$WORK/b" b
end_writing "$WORK/b" b
end_writing "$WORK/c" c
check "no write failed" not cat "$WORK/failed"
stop_mount "$WORK/b"
sync "$WORK"/{a,c}
check "nothing was lost on the way" cmp "$WORK/a/numbers-b" "$WORK/c/numbers-b"
for name in a c; do stop_mount "$WORK/$name"; done
check "all replicas have the same digest" eventually same_digests
for i in 1 2 3; do kill_replica $i; done
for i in 1 2 3; do start_replica $i; done
eventually all_follow || fail "the ensemble does not come back from its disks"
for i in 1 2 3; do
    for name in a b c; do check "after a restart of all, replica $i has every write of $name" has_all $i $name; done
done
stop_ensemble
finish
