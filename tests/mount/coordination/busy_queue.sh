#!/bin/bash
# Producers and consumers on three mounts pass items through one directory, while leaders and consumers are killed. There are
# 100,000 items with PACT_SOAK. COUNT=N sets that number.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys count=${COUNT:-$(repeated 100000)} patient=session_timeout=300s,op_timeout=60s
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
{ ctl mkdir /queue && ctl grant --key-out "$WORK/queue.key" queue /queue rw; } >/dev/null || fail "the setup"
start_mount "$WORK/a" -o $patient
start_mount "$WORK/b" -o "$patient,key=$WORK/queue.key"
start_mount "$WORK/c" -o $patient,memory=512K

: >"$WORK/delivered"
python3 -B "$(dirname "$0")/busy_queue.py" "$count" "$WORK/delivered" "$WORK"/{a,b,c}/queue >"$WORK/out" 2>&1 &
workers=$!
has_delivered() { (($(wc -l <"$WORK/delivered") >= $1)) || has_exited "$workers"; }
for ((kills = 0; kills < 5; kills++)); do
    PATIENCE=600 eventually has_delivered $((count * (kills + 1) / 8)) || fail "the queue is stuck"
    killed=$(leader) || fail "nobody leads"
    kill_replica "$killed"
    start_replica "$killed"
    eventually all_follow || fail "replica $killed does not come back"
done
PATIENCE=600 eventually has_exited "$workers" || fail "the queue does not become empty"
wait $workers || fail "$(<"$WORK/out")"
pass "$(<"$WORK/out")"
for name in a b c; do stop_mount "$WORK/$name"; done
stop_ensemble
finish
