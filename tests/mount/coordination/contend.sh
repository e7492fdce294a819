#!/bin/bash
# 50 processes on five hosts with three replicas contend for one lock, by flock and by a queue of directories, while those
# who have it are killed with -9, mounts stand still and leaders die: a counter that it guards is never wrong, fencing
# tokens grow, each is served in its turn, and in the end nobody holds anything.
# Label: reloading delays races
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
turns=200
[[ ! ${PACT_SOAK:-} ]] || turns=10000
start_ensemble 3
mounts=() places=()
for i in 1 2 3 4 5; do
    boot_host "m$i" -o session_timeout=60s
    mounts+=("$WORK/m$i") places+=("$(path_on "m$i" "$WORK/m$i")")
done
on m1 mkdir "${mounts[0]}/queue"
on m1 touch "${mounts[0]}/lock"

stops=0 failovers=0
trouble() { # until $1 has ended
    local host worker old pause
    while kill -0 "$1" 2>/dev/null; do
        host=m$((RANDOM % 5 + 1))
        worker=$(worker_on "$host")
        freeze "$worker"
        printf -v pause '0.%03d' $((RANDOM % 800 + 100))
        sleep "$pause" # how long it stands still
        kill -CONT "$worker"
        stops=$((stops + 1))
        sleep 1.5 # so that there are turns in between
        ((stops % 3 == 0)) || continue
        old=$(leader)
        kill_replica "$old"
        leader >/dev/null || fail "nobody leads"
        start_replica "$old"
        failovers=$((failovers + 1))
    done
}
contend() { # flock|queue
    local how=$1 began=$SECONDS
    on m1 truncate -s 0 "${mounts[0]}/counter"
    sync "${mounts[@]}"
    "$PACT_TESTS/contend" "$how" "$turns" "${places[@]}" >"$WORK/$how.said" 2>&1 &
    local pid=$!
    stops=0 failovers=0
    trouble $pid
    check "$how: never wrong" wait $pid || sed 's/^/#   /' "$WORK/$how.said"
    echo "# $(tail -1 "$WORK/$how.said"); $((SECONDS - began)) s, mounts stood still $stops times, $failovers leaders killed"
}
no_locks() { [[ ! -s ${mounts[$1]}/.pact/locks ]]; }
free_at_once() { on "m$(($1 + 1))" flock --nonblock "${mounts[$1]}/lock" true; }

contend flock
for i in 0 4; do
    check "nobody holds or waits" eventually no_locks $i
    check "it can be had at once" eventually free_at_once $i
done
contend queue
empty() { sync "${mounts[2]}" && [[ -z $(ls "${mounts[2]}/queue") ]]; }
check "the queue is empty" eventually empty
check "every replica has the same digest" eventually same_digests
finish
