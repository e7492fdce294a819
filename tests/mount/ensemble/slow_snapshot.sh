#!/bin/bash
# A follower gets the leader's snapshot while its disk is still busy with a snapshot of its own.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_ensemble 3 --snapshot-every 100
eventually all_follow || fail "the ensemble does not form"
l=$(leader) f=$((l % 3 + 1))
pid=${REPLICA_PIDS[$f]}
write() { SERVERS=127.0.0.1:${CLIENT_PORTS[$l]} ctl set /big "$1"; }
head -c 1000000 /dev/urandom >"$WORK/value"
ctl create /big x >/dev/null

# The sync of the follower's snapshot hangs until strace ends.
strace -f -o "$WORK/calls" -P "$WORK/data-$f/snapshot.tmp" -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_enter=60s \
    -p "$pid" 2>"$WORK/strace" &
tracer=$!
started "$WORK/strace" $tracer attached strace
hangs_after_write() { write x && grep -q sync "$WORK/calls"; }
eventually hangs_after_write || fail "the follower writes no snapshot"

kill -STOP "$pid"
has_left_follower() { write x && status_of "$l" | grep "\"id\":$f,\"role\":\"unreachable"; }
eventually has_left_follower || fail "the leader does not notice the stopped follower"
for _ in {1..30}; do write - <"$WORK/value"; done
has_purged() {
    for _ in {1..40}; do write x; done
    [[ ! -e $WORK/data-$l/log-0000000000000001 && ! -e $WORK/data-$l/log-0000000000000002 ]]
}
eventually has_purged || fail "the leader's log still reaches back to the follower"
kill -CONT "$pid"
check "the leader sends a snapshot" eventually grep -q "member $f gets a snapshot" "$WORK"/replica-?.log
PATIENCE=1 eventually grep -q 'comes from the leader' "$WORK/replica-$f.log" # The follower takes the chunks, or waits.
kill $tracer
wait $tracer
check "the follower catches up" eventually eval 'all_follow && same_digests'
check "  at the first attempt" not grep 'cannot be stored' "$WORK/replica-$f.log"
stop_ensemble
finish
