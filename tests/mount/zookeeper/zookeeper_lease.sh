#!/bin/bash
# A ZooKeeper client holds a lock, and its replica loses the others. The client must learn of the trouble before another
# client gets the lock, whatever has happened before. Each client knows one replica.
# On a busy machine, an election can begin during the stall of all disks, and then outlasts the sessions.
# Label: alone
# shellcheck source=tests/mount/support/three_hosts.common
. "$(dirname "$0")/../support/three_hosts.common"
# shellcheck source=tests/mount/support/disks.common
. "$support/disks.common"
# shellcheck source=tests/mount/support/curator.common
. "$support/curator.common"
# shellcheck source=tests/mount/support/released.common
. "$support/released.common"
here=$(dirname "$0")
python3 -c 'import kazoo' 2>/dev/null || skip "the package python3-kazoo is not installed"

with_kazoo() { exec python3 "$here/lock_holder.py" "$@"; }
with_curator() { exec java -cp "$CURATOR_JARS" "$here/LockHolder.java" "$@"; }
time_of() { value_of "$WORK/$1" "$2" && echo "$VALUE"; } # CLIENT WORD
keeps_trusting() { ! happens_within "$1" time_of first doubts; } # SECONDS
two_ask() { (($(ctl ls /lock | wc -l) == 2)); }

# contend LIBRARY TIMEOUT_MS I: the first client takes the lock at replica I, and the second waits at another replica
contend() {
    rm -f "$WORK"/{first,second}
    "with_$1" "$(zookeeper_at "$3")" "$2" >"$WORK/first" 2>"$WORK/first.log" &
    clients=($!)
    eventually time_of first holds || fail "the first client gets no lock"
    "with_$1" "$(zookeeper_at $(($3 % 3 + 1)))" 30000 >"$WORK/second" 2>"$WORK/second.log" &
    clients+=($!)
    eventually two_ask || fail "the second client does not ask for the lock"
}

is_warned_first() {
    eventually time_of second holds && eventually time_of first doubts || return
    local early_us=$(($(time_of second holds) - $(time_of first doubts)))
    echo "# The first client was warned $((early_us / 1000)) ms before the second got the lock."
    ((early_us > 0))
}

judge() { # CASE
    local pid
    check "$1: the holder is warned before the lock passes on" is_warned_first && cat "$WORK/said"
    for pid in "${clients[@]}"; do kill_hard "$pid"; done
}

cut_after_stall() { # LIBRARY
    start_hosts
    local follower=$(($(leader) % 3 + 1))
    contend "$1" 6000 $follower
    stall_all 3000
    check "$1: a stall of all disks ends no session" two_ask
    cut_off $follower
    judge "$1, a follower is cut off after the stall"
    rejoin $follower
}

cut_after_stall kazoo
if has_curator; then cut_after_stall curator; fi

start_hosts --silence 5000 --zookeeper-timeouts 1000-60000
follower=$(($(leader) % 3 + 1))
contend kazoo 3000 $follower
cut_off $follower
judge "the session is shorter than the silence"
rejoin $follower

start_hosts
leader=$(leader)
contend kazoo 4000 "$leader"
cut_off "$leader"
judge "the leader is cut off"
rejoin "$leader"

# An election makes the loop itself wait for the disk.
start_hosts
leader=$(leader)
follower=$((leader % 3 + 1))
contend kazoo 6000 $follower
slow_down $HANG $follower
stop_replica "$leader"
start_host "$leader"
judge "a follower's disk hangs in an election"
speed_up $follower

if find_released; then
    PACT_BIN=$RELEASED start_hosts
    follower=$(($(leader) % 3 + 1))
    stop_replica $follower
    start_host $follower
    eventually follows $follower || fail "the new replica does not follow"
    contend kazoo 4000 $follower
    check "a leader of the last release confirms the lease for longer than the timeout" keeps_trusting 5
    cut_off $follower
    judge "a new follower of that leader is cut off"
else
    leave_out "$RELEASED"
fi
finish
