#!/bin/bash
# The only remaining replica is behind the state that a mount has seen. The mount must not take this for a diverged
# history. It keeps its view, logs no such error, and continues when a majority is back.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
mnt=$WORK/mnt

start_ensemble 3 --log-level debug
eventually all_follow || fail "not all follow"
first=$(leader)
slow=$((first % 3 + 1)) other=$(((first + 1) % 3 + 1))
start_mount_on "$first" "$mnt" -o session_timeout=60s
times_gone() { grep -c "member $slow is gone" "$WORK/replica-$first.log"; }
is_gone() { (($(times_gone) > before)); }
before=$(times_gone)
freeze "${REPLICA_PIDS[slow]}"
eventually is_gone || fail "the leader does not give it up"
check "a file is written without it" cp /etc/passwd "$mnt/file"
kill_replica "$first"
kill_replica "$other"
kill -CONT "${REPLICA_PIDS[slow]}"

is_refused_twice() { (($(grep -c 'has seen a later history' "$WORK/replica-$slow.log") >= 2)); }
check "the mount asks that one, and is sent away" eventually is_refused_twice
check "the file is there" cmp /etc/passwd "$mnt/file"
check "nobody is told to mount anew" not grep 'another history' "$mnt.log"
start_replica "$other"
check "with a majority it goes on" eventually cp /etc/group "$mnt/file"
stop_mount "$mnt"
stop_ensemble
finish
