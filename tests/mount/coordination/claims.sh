#!/bin/bash
# Four workers on two mounts claim each job with the same rename, and exactly one of them wins. The leader is killed again and
# again during the first case, which has 10,000 jobs with PACT_SOAK. COUNT=N sets that number.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

a=$WORK/a b=$WORK/b KEYS=$WORK/keys
patient=session_timeout=300s,op_timeout=60s
claim() { python3 -B "$(dirname "$0")/claims.py" "$1" "$a/jobs" "$b/jobs" "$2"; } # KIND COUNT

"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
{ ctl mkdir /jobs && ctl grant --key-out "$WORK/jobs.key" jobs /jobs rw; } >/dev/null || fail "the setup"
start_mount "$a" -o $patient
start_mount "$b" -o "$patient,key=$WORK/jobs.key,memory=512K"

count=${COUNT:-$(repeated 10000)}
claim files "$count" >"$WORK/out" 2>&1 &
workers=$!
has_reached() { ctl stat "/jobs/files/claimed/$1" || has_exited "$workers"; }
for ((job = count / 10, kills = 0; job < count; job += count / 5)); do
    PATIENCE=300 eventually has_reached $job || fail "job $job is not claimed"
    has_exited $workers && break
    l=$(leader) || fail "nobody leads"
    kill_replica "$l"
    start_replica "$l"
    eventually all_follow || fail "replica $l does not come back"
    kills=$((kills + 1))
done
wait $workers || fail "$(<"$WORK/out")"
check "each of $count jobs has one winner, across $kills kills of the leader" test $kills -gt 0

for kind in directories links one_name cached; do check "so it is for $kind" claim $kind 300; done
check "a rename just after another host's reaches the file's watcher" claim watched 200
stop_mount "$a"
stop_mount "$b"
stop_ensemble
finish
