#!/bin/bash
# A replica that stops answers the writes that it has. A replica that cannot serve sends its clients away, and renews no session.
# Label: essential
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
ctl_at() { SERVERS=127.0.0.1:${CLIENT_PORTS[$1]} ctl "${@:2}"; }
is_refused() { [[ $(zk "$1" connect $((base + $2 - 1)) "${@:3}") == broken:*@(closed|reset|refused)* ]]; } # as connect
has_closed_port() { ! (: <>"/dev/tcp/127.0.0.1/$((base + $1 - 1))") 2>/dev/null; }
find_roles() { eventually all_follow && leader=$(leader) && follower=$((leader % 3 + 1)); }
restart_stopped() { ended "${REPLICA_PIDS[$1]}" "replica $1" && start_on "$1" && find_roles; }
start_served
find_roles

for role in follower leader; do
    echo "# the $role stops while writes are under way"
    connect $role "${!role}"
    slow_down $HANG 1 2 3
    is "the replica has the writes" pong $role begin_creates /$role 50
    kill "${REPLICA_PIDS[${!role}]}"
    check "the replica takes no more clients" eventually has_closed_port "${!role}"
    speed_up 1 2 3
    timed is "all writes are answered before the stop's time limit" 50 $role end_creates
    restart_stopped "${!role}"
done

echo "# a replica stops while no write can end"
connect waiter "$follower"
slow_down $HANG 1 2 3
is "the replica has a write" pong waiter begin_creates /never 1
kill "${REPLICA_PIDS[follower]}"
is "the client is disconnected during the stall" closed waiter closed
speed_up 1 2 3
restart_stopped "$follower"

echo "# the disk of a follower hangs"
is_far_behind() { zk holder ping >/dev/null && ctl_at "$leader" create -s /work- && grep 'a majority is far ahead' "$WORK/replica-$follower.log"; }
has_lost_lock() { is_refused holder "$follower" 6000 && ctl_at "$leader" ls / >"$WORK/names" && ! grep lock "$WORK/names"; }
slowly() { pause 300 && "$@"; }
connect holder "$follower" 6000
is "the client has a lock" /lock holder create /lock '' ephemeral
slow_down $HANG "$follower"
eventually slowly is_far_behind
zk holder be_impatient >/dev/null
check "the client's attempts are refused, and do not keep its lock" eventually slowly has_lost_lock
speed_up "$follower"
check "the replica takes clients again" eventually not is_refused holder "$follower"

echo "# the disk of the leader hangs"
find_roles
connect reader "$leader"
slow_down $HANG "$leader"
ctl_at "$follower" mkdir /stall
is "the client is sent away" closed reader closed
check "the client is refused when it returns" is_refused reader "$leader"
speed_up "$leader"

echo "# a replica has no leader"
find_roles
connect short "$follower" 6000
connected_ms=$(now_ms)
for i in 1 2 3; do ((i == follower)) || kill_replica $i; done
is "the client is disconnected" closed short closed
timed check "its session has 2 s left" test $(($(now_ms) - connected_ms)) -lt 4000
finish
