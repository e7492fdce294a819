#!/bin/bash
# A queue's worker meets an outage at each of its steps, and goes on if its session does.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
remount "$a" session_timeout=120s,op_timeout=3s
remount "$b" session_timeout=8s,grace=10m
remount "$c" session_timeout=8s
declare -A workers

# A job waits until the file QUEUE.go has its exit status.
start_worker() { # MOUNT QUEUE
    put "$2" 1 2
    apart "$1" work-queue "@/$2" work sh -c 'cat; until [ -s "$0" ]; do sleep 0.2; done; exit "$(cat "$0")"' "$2.go" >"$2" 2>"$2.said" &
    workers[$2]=$!
    eventually test -s "$2" || fail "the worker of $2 does not start"
}
# The worker stops at the first such system call.
start_stopped_worker() { # QUEUE CALL [OPTION-OF-STRACE...]
    put "$1" 1 2
    setsid strace -o "$1.trace" -e "trace=/^$2" -e "inject=/^$2:signal=STOP:when=1" "${@:3}" \
        pactfs-recipes work-queue "$a/$1" work cat >"$1" 2>"$1.said" &
    eventually grep -q 'stopped by SIGSTOP' "$1.trace" || fail "the worker of $1 does not stop"
    workers[$1]=$(pgrep -P $!)
}
waits() { eventually grep -q 'no leader answers; waiting' "$1.said"; }
has_done() { # QUEUE ITEMS
    eventually nobody "$1/items" && eventually nobody "$1/claims" && kill "${workers[$1]}" && diff <(sort "$1" | xargs) - <<<"$2"
}

for outage in stopped frozen; do
    echo "# the replica is $outage"
    for step in success failure; do start_worker 0 $outage-$step; done
    for step in flock mkdir unlink; do start_stopped_worker $outage-$step $step; done
    start_stopped_worker $outage-fcntl fcntl -P "$a/$outage-fcntl/claims" # The next call makes the claim.
    if [[ $outage == stopped ]]; then
        start_worker 1 doubt
        start_worker 2 lost
        start_worker 2 lost-after-job
        stop_pactd
        echo 0 >lost-after-job.go
    else
        freeze "$PACTD_PID" # The replica gets the requests, and applies them after they have timed out.
    fi
    for step in flock fcntl mkdir unlink; do kill -CONT "${workers[$outage-$step]}"; done
    echo 0 >$outage-success.go
    echo 1 >$outage-failure.go
    for step in success failure flock fcntl mkdir unlink; do check "a worker waits after its $step" waits $outage-$step; done
    echo 0 >$outage-failure.go
    if [[ $outage == stopped ]]; then
        check "a session in doubt ends the job" eventually grep -q 'sh is ended' doubt.said
        check "so does a lost session" eventually grep -q 'sh is ended' lost.said
        for queue in lost lost-after-job; do check "the worker of $queue ends without a replica" ends_with 1 "${workers[$queue]}"; done
        check "a mount without a replica is not rejected" not grep rejected "$c/.pact/session"
        check "a worker reports the outage once" test "$(grep -c 'no leader answers' stopped-success.said)" = 1
        echo 0 >doubt.go
        start_pactd
        check "the worker goes on if the session has survived its doubt" has_done doubt '1 1 2'
        for queue in lost lost-after-job; do check "the items of $queue stay" holders $queue/items 2; done
    else
        kill -CONT "$PACTD_PID"
    fi
    for step in success flock fcntl mkdir unlink; do check "after the $step, each item is done once" has_done $outage-$step '1 2'; done
    check "after the failure, the item is repeated" has_done $outage-failure '1 1 2'
    eventually sync "$b" "$c"
done

remount "$c" ro
on 2 work-queue @/lost work cat 2>read-only.said &
check "a read-only mount is no outage" ends_with 1 $!
check "  and is named as the cause" grep -q 'Read-only' read-only.said

echo "# the key is revoked"
for mount in "${mounts[@]}"; do stop_mount "$mount"; done
stop_pactd
pactctl keygen "$WORK" >/dev/null
KEYS=$WORK
start_pactd --key "$KEYS/replica.key"
ctl grant --key-out team.key team / rw >/dev/null || fail "the team gets no key"
KEYS='' start_mount "$c" -o "key=$WORK/team.key,keep=/lost"
ctl revoke team
is_read_only() { [[ $(mkdir "$c/new" 2>&1) == *Read-only* ]]; }
eventually is_read_only || fail "the revoked mount does not become read-only"
on 2 work-queue @/lost work cat 2>revoked.said &
check "a revoked key is no outage" ends_with 1 $!
check "  and the worker names the refusal" grep 'the replicas refuse this mount' revoked.said
finish
