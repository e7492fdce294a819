#!/bin/bash
# A follower gets the leader's snapshot while its disk is still busy with a snapshot of its own. The follower waits for
# its disk, and handles nothing else meanwhile. A signal to stop takes effect after the wait.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_ensemble 3 --snapshot-every 100
eventually all_follow || fail "the ensemble does not form"
l=$(leader) f=$((l % 3 + 1))
pid=${REPLICA_PIDS[$f]}
write() { SERVERS=127.0.0.1:${CLIENT_PORTS[$l]} ctl set /big "$1"; }
head -c 1000000 /dev/urandom >"$WORK/value"
ctl create /big x >/dev/null

hangs_after_write() { write x && grep -q sync "$WORK/calls"; }
has_left_follower() { write x && status_of "$l" | grep "\"id\":$f,\"role\":\"unreachable"; }
has_purged() { # SEGMENT
    for _ in {1..40}; do write x; done
    [[ ! -e $1 ]]
}
snapshots_sent() { grep -c "member $f gets a snapshot" "$WORK/replica-$l.log"; }
has_sent_more() { (($(snapshots_sent) > $1)); }

# The sync of the follower's snapshot hangs until free_disk.
meet_snapshots() {
    local segments sent
    : >"$WORK/strace"
    strace -f -o "$WORK/calls" -P "$WORK/data-$f/snapshot.tmp" -e trace=fsync,fdatasync -e signal=TERM \
        -e inject=fsync,fdatasync:delay_enter=120s -p "$pid" 2>"$WORK/strace" &
    tracer=$!
    started "$WORK/strace" $tracer attached strace
    eventually hangs_after_write || fail "the follower writes no snapshot"
    kill -STOP "$pid"
    eventually has_left_follower || fail "the leader does not notice the stopped follower"
    segments=("$WORK/data-$l"/log-*) sent=$(snapshots_sent)
    for _ in {1..36}; do write - <"$WORK/value"; done
    eventually has_purged "${segments[-1]}" || fail "the leader's log still reaches back to the follower"
    kill -CONT "$pid"
    check "the leader sends a snapshot" eventually has_sent_more "$sent"
    check "the follower waits for its disk" eventually waits_in "$pid" futex
}

free_disk() {
    kill $tracer
    wait $tracer
}

meet_snapshots
free_disk
check "the follower catches up" eventually eval 'all_follow && same_digests'
check "  at the first attempt" not grep 'cannot be stored' "$WORK/replica-$f.log"

meet_snapshots
kill "$pid"
# The signal passes through strace, which can drop a signal that it holds when it ends.
eventually grep -q SIGTERM "$WORK/calls" || fail "the signal does not reach the follower"
free_disk
eventually grep -q "replica $f: stopped" "$WORK/replica-$f.log" || fail "the follower has lost the signal"
ended "$pid" "the follower"
start_replica "$f"
check "the follower stops, and catches up after its next start" eventually eval 'all_follow && same_digests'
stop_ensemble
finish
