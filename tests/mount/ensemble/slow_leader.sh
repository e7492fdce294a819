#!/bin/bash
# A leader that hangs or stutters is replaced, and an earlier stall delays no failover. A mount stays with a slow replica if
# no other replica answers.
# On a busy machine, an election can begin during the stall of all disks, and then outlasts the write.
# Label: alone
# shellcheck source=tests/mount/support/three_hosts.common
. "$(dirname "$0")/../support/three_hosts.common"
# shellcheck source=tests/mount/support/disks.common
. "$support/disks.common"

writes_at() { SERVERS=$(server_of "$1") ctl create "/$SRANDOM" ''; }
# replaces I MOST_MS CASE: another replica takes a write, and leads
replaces() {
    local from=${EPOCHREALTIME/./}
    check "$3: a write ends" eventually writes_at $(($1 % 3 + 1))
    local took_ms=$(((${EPOCHREALTIME/./} - from) / 1000))
    timed check "$3: the write took $took_ms ms" test $took_ms -lt "$2"
}
stutter() { while kill -STOP "$1"; do pause 800 && kill -CONT "$1" && pause 200; done; }
is_led_by_other() { writes_at $(($1 % 3 + 1)) && { leads $(($1 % 3 + 1)) || leads $((($1 + 1) % 3 + 1)); }; }

start_hosts
leader=$(leader)
slow_down $HANG "$leader"
replaces "$leader" 1500 "the leader's disk hangs for the first time"
speed_up "$leader"
eventually all_follow || fail "replica $leader does not come back"

stall_all 4000
eventually all_follow || fail "nobody leads after the stall"
leader=$(leader)
freeze "${REPLICA_PIDS[$leader]}"
replaces "$leader" 3000 "the leader freezes after a stall of all disks"
kill -CONT "${REPLICA_PIDS[$leader]}"

start_hosts --silence 2000
leader=$(leader)
stutter "${REPLICA_PIDS[$leader]}" &
check "a leader that stands still for 0.8 s of each second is replaced" eventually is_led_by_other "$leader"
kill_hard $!
kill -CONT "${REPLICA_PIDS[$leader]}"
eventually all_follow || fail "replica $leader does not come back"

echo "# a mount reaches only a slow replica"
slow=$(($(leader) % 3 + 1))
host_up 4
in_host 4 nft -f - <<<"table ip cut { chain out { type filter hook output priority 0; ip daddr != $(address $slow) drop; }; }"
WITHIN=(nsenter --net="/run/netns/$(host_name 4)")
start_mount "$WORK/m"
WITHIN=()
is_outdone() { writes_at "$slow" && status_of "$slow" | grep -E "\"id\":$slow,[^}]*\"delay_ms\":[0-9]{3}"; }
connection() { in_host 4 ss -Htn state established | awk '{ print $3, $4 }'; }
first=$(connection)
[[ $first ]] || fail "the mount has no connection"
slow_down 400ms "$slow"
eventually is_outdone || fail "the replica does not become slow"
check "each of 15 writes succeeds" xargs -n 1 mkdir < <(printf '%s\n' "$WORK"/m/d{1..15})
# A mount with a long round trip has a second connection while the mount looks for a nearer replica.
check "the mount still has its first connection" grep -Fx "$first" <(connection)
speed_up "$slow"
finish
