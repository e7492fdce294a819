#!/bin/bash
# The replicas begin only when every member has brought ZooKeeper's state, and take the newest one. The test makes an operator's
# mistakes on the way there and back.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"

new_hosts() { # WRITES...: a host for each number
    local i
    stop_members "${!REPLICA_PIDS[@]}"
    configure_hosts $#
    for ((i = 1; i <= $#; i++)); do write_zookeeper "$i" --writes "${!i}"; done
}
run_replica() { timeout 60 "$PACT_BIN/pactd" --id "$1" --data "$WORK/data-$1" --ensemble "$ENSEMBLE" "${@:2}"; }
all_have() { eventually all_follow && eventually same_digests && app_is "$1"; }

echo "# a forgotten host"
new_hosts 9 8 2
switch_hosts from 3
start_members 1 2
check "a stale member does not begin with two empty ones" eventually waits_with 3 'waits for these members: 1 2.'
check "the empty ones show it as converted" eventually waits_with 1 '"switch_waits_for":[1,2]'
check "its log names them" eventually grep -q 'waits for these members: 1 2' "$WORK/replica-3.log"
check "a running replica is not converted" prints 1 'stop pactd first' convert from 2
switch_hosts from 2
check "a majority does not begin either" eventually waits_with 3 'waits for these members: 1.'
stop_members 3
start_replica 3 --recover
check "nor does --recover make it begin" eventually waits_with 3 'waits for these members: 1.'
switch_hosts from 1
check "all begin with the newest state" all_have 9
check "the command again changes nothing" prints 0 'nothing to convert' convert from 1
ctl set /app 10

echo "# a lost disk after the switch"
stop_members 2
rm -r "$WORK/data-2"/*
check "ZooKeeper's old files are not converted again" prints 1 'was already converted' convert from 2
check "nor are they put back unasked" prints 1 'lack all writes to pactd' convert to 2
start_members 2
check "the empty member catches up" all_have 10

echo "# a rehearsal of the way back"
stop_members 3
check "one host goes back" convert to 3
check "its replica does not start" prints 1 'has given this data to ZooKeeper' run_replica 3
check "not even with --adopt" prints 1 'has given this data to ZooKeeper' run_replica 3 --adopt
eventually ctl set /app 11
check "the other command aborts" prints 0 aborted convert from 3
check "and fences ZooKeeper" is_fenced 3
start_members 3
check "the member rejoins" all_have 11

echo "# a second switch, with a host that never went back"
stop_members 1 2
for i in 1 2; do
    check "host $i goes back" convert to $i
    write_zookeeper $i --epoch 100 --writes 20
done
switch_hosts from 1 2
check "the member with the former tree does not count" eventually waits_with 1 'waits for these members: 3.'
check "the log has the remedy" eventually grep -q 'from-zookeeper --anew on replica 3' "$WORK/replica-1.log"
stop_members 3
check "which works" eval 'convert to 3 && convert from 3 --anew'
start_members 3
check "all have ZooKeeper's later writes" all_have 20

echo "# a backup"
ctl backup "$WORK/backup" >/dev/null
stop_members 1 2 3
rm -r "$WORK"/data-?
for i in 1 2 3; do start_replica $i --restore "$WORK/backup"; done
check "the tree is restored" all_have 20
check "without the sessions from ZooKeeper" not ctl get /app/owner
check "the way back is still open" convert to 1 -n

echo "# a fence that was removed by hand"
new_hosts 3
convert from 1 >/dev/null
for directory in "$WORK"/zoo-1/{data,logs}; do rm "$directory/version-2" && mv "$directory"/version-2{.before-*,}; done
write_zookeeper 1 --writes 7
switch_hosts from 1
check "the stale conversion is replaced" all_have 7

echo "# five voters"
new_hosts 4 5 3 5 5
use_members 1
switch_hosts from 1
check "one member does not begin" eventually waits_with 1 'but a majority needs 3'
use_members 3
switch_hosts from 1 2 3
check "three members begin" all_have 5
stop_members 3
check "the way back is refused, because two stale voters need only one more" prints 1 'could serve at once' convert to 3 -f
sed -i '/^server\.[45]/d' "$WORK/zoo-3/zoo.cfg"
check "without those voters it is open" convert to 3

echo "# observers"
new_hosts 3 3 3 3 3
sed -i '/^server\.[23]/s/$/:observer/' "$WORK"/zoo-?/zoo.cfg
use_members 3
switch_hosts from 1 2 3
check "observers make no majority" eventually waits_with 1 "are 1 of ZooKeeper's voters"
stop_members 1 2 3
for i in 1 2 3; do convert to $i >/dev/null; done
sed -i '/^server\.2/s/:observer//; /^server\.5/d' "$WORK"/zoo-?/zoo.cfg
switch_hosts from 1 2 3
check "two of three voters do, beside an observer" all_have 3
check "the way back is refused, because the third voter is stale" prints 1 'one of the observers' convert to 1 -n

echo "# ZooKeeper 3.4"
new_hosts 3 3 3
for i in 1 2; do write_zookeeper $i --release-3-4; done
check "the check warns of the way back" prints 0 'the way back needs 3.5' convert from 1 -n
switch_hosts from 1 2 3
eventually all_have 3
check "which is refused" prints 1 '(--accept old-zookeeper' convert to 1 -n
check "unless the operator accepts that" convert to 1 -n --accept old-zookeeper
check "a newer release is not named" not grep -F ' 3.5 or' <(convert to 3 -n 2>&1)
rm -r "$WORK"/zoo-2/data/version-2.before-*
check "an unknown release is" prints 0 "no old files show ZooKeeper's release" convert to 2 -n
stop_members 1
check "an operator who starts ZooKeeper by hand is warned" prints 0 'warning: this host has run ZooKeeper 3.4' convert to 1
new_hosts 3
write_zookeeper 1 --release-3-4
switch_hosts from 1
eventually all_have 3
check "a standalone server can go back" convert to 1 -n

echo "# equal zxids with different states"
new_hosts 3 3 3
write_zookeeper 3 --timeout 200000
switch_hosts from 1 2 3
check "the members agree on one state" all_have 3
finish
