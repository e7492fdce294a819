#!/bin/bash
# ZooKeeper clients that send no pings get their replies and events, and stay connected while disks stall or the leader is missing.
# Events do not lengthen the life of a dead client's ephemerals.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
# shellcheck source=tests/mount/support/disks.common
. "$(dirname "$0")/../support/disks.common"

export PACTD_SILENCE=2000 # A busy machine must cause no election.
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
connect() { begin "$1" && is "$1 connects" new "$1" connect $((base + $2 - 1)) "${@:3}"; } # NAME I [TIMEOUT_MS]
start_served
leader=$(leader) follower=$((leader % 3 + 1))

echo "# one disk hangs without warning"
for i in "$leader" $follower; do
    connect "at$i" "$i"
    slow_down $HANG "$i"
    is "a client of that replica writes" "/in-stall-$i" "at$i" create "/in-stall-$i"
    check "that replica's history has the write" grep "/in-stall-$i" <(SERVERS=127.0.0.1:${CLIENT_PORTS[i]} ctl log)
    speed_up "$i"
    check "the leader has stayed" leads "$leader"
done

echo "# a reply takes more than a third of the session"
connect waiter $follower 9000
slow_down 3500ms 1 2 3
is "the reply comes" /slow waiter create /slow
speed_up 1 2 3

echo "# an event comes after half of the session"
connect watcher $follower 9000
connect dead $follower 9000
is "one client has an ephemeral" /alive dead create /alive '' ephemeral
for name in watcher dead; do is "$name watches" 0 $name watch /news; done
spoke_ms=$(now_ms)
pause 4500
ctl create /news '' >/dev/null
is "the other client gets the event" "created /news" watcher event
is "the silent holder is disconnected" closed dead closed
timed check "its session has ended on time" test $(($(now_ms) - spoke_ms)) -lt 11500
check "its ephemeral is gone" not ctl stat /alive

echo "# a replica has no leader for a while"
begin newcomer
for i in 1 2 3; do ((i == follower)) || stop_replica $i; done
is "a new client is refused" "broken: closed" newcomer connect $((base + follower - 1))
start_on "$leader"
is "an old client's write waits for the next leader" /later "at$follower" create /later
stop_replica "$leader"
is "a long session does not wait for its whole lease" closed "at$follower" closed
finish
