#!/bin/bash
# A replica that has never been up to date serves nobody, since its tree lacks names that exist. That holds with an empty
# data directory, with a part of its first log, and after a restart with that part. A mount that starts before a new
# ensemble has a leader waits for one. A replica that has been up to date serves readers without a majority.
# shellcheck disable=SC2016  # what is given to `eval` expands there
[[ ${NEVER_SYNCED_INSIDE:-} ]] || NEVER_SYNCED_INSIDE=1 exec unshare --net bash "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
ip link set lo up

mnt=$WORK/mnt other=$WORK/other
ENSEMBLE=1=127.0.0.1:7101:7201,2=127.0.0.1:7102:7202,3=127.0.0.1:7103:7203
SERVERS=127.0.0.1:7201,127.0.0.1:7202,127.0.0.1:7203
CLIENT_PORTS=([1]=7201 7202 7203)
first=127.0.0.1:7201
mkdir "$mnt" "$other"

start_first() {
    start_replica 1 --http 127.0.0.1:7301 --http-locks --zookeeper 127.0.0.1:7401
    eventually status_of 1 || fail "replica 1 does not start"
}
ask() { (exec 3<>"/dev/tcp/127.0.0.1/$1" && printf '%b' "$2" >&3 && cat <&3); } # PORT REQUEST
page() { ask 7301 'GET / HTTP/1.0\r\n\r\n'; }
znodes() { [[ $(status_of 1) =~ \"(z?nodes)\":([0-9]+) ]] && echo "${BASH_REMATCH[2]}"; }

# A mount asks only to read after every replica has refused it a session, so two seconds cover both attempts.
mount_is_refused() {
    local said
    if said=$("$PACT_BIN/pactfs" "$first" "$other" -o op_timeout=2s 2>&1); then
        echo "it is mounted, and lists: $(ls "$other")"
        umount "$other"
        return 1
    fi
    echo "$said"
    [[ $said == *'there is no leader'* || $said == *'no replica can be reached'* ]]
}

waits_or_failed() { kill "$1" || ! wait "$1"; } # PID

serves_nobody() { # WHEN
    "$PACT_BIN/pactctl" -s "$first" ls / >"$WORK/listed" 2>&1 &
    local query=$!
    check "$1: a mount is refused" mount_is_refused
    check "$1: a query gets no listing meanwhile" waits_or_failed "$query"
    check "$1: a client of ZooKeeper is refused" eval '[[ $(ask 7401 srvr) == *"not currently serving"* ]]'
    check "$1: the page says so, and claims nothing of locks" \
        eval '[[ $(page) == *"has not received"* && $(page) != *"Nobody holds"* ]]'
}

# --- a new ensemble ---

start_first
(cd / && exec "$PACT_BIN/pactfs" "$SERVERS" "$mnt" -f -o op_timeout=2m 2>"$mnt.log") &
MOUNT_PIDS[$mnt]=$!
serves_nobody "new"
check "new: a mount with more time still waits" not mountpoint -q "$mnt"
for i in 2 3; do start_replica $i; done
started "$mnt.log" "${MOUNT_PIDS[$mnt]}" 'the mount answers' "a mount that came before the leader"
check "a mount that came before the leader can write at once" mkdir "$mnt/first"
for i in {1..12}; do head -c 500000 /dev/urandom >"$mnt/large-$i"; done
echo precious >"$mnt/last"
stop_mount "$mnt"

# --- a part of the first log ---

kill_replica 1
rm -r "$WORK/data-1"
eventually leader || fail "the other two have no leader"
if nft -f - <<<'table ip slow {
        quota peers { over 3 mbytes; }
        chain in { type filter hook input priority 0; tcp dport != 7201-7401 tcp sport != 7201-7401 ip length > 1000 quota name peers drop; }
    }'; then
    start_first
    check "a replica with a new directory has received a part of the log" eventually eval '(($(znodes) > 3))'
    for i in 2 3; do kill_replica $i; done
    check "and not all of it" eval '(($(znodes) < 15))'
    serves_nobody "with a part"
    stop_replica 1
    start_first
    serves_nobody "after a restart"
    nft delete table ip slow
    for i in 2 3; do start_replica $i; done
else
    leave_out "this kernel's packet filter has no quotas"
    start_first
fi

# --- up to date once ---

check "it catches up" eventually eval 'all_follow && same_digests'
for i in 2 3; do kill_replica $i; done
mount_at "$mnt" "$first"
check "then it serves readers without a majority" test "$(cat "$mnt/last")" == precious
stop_mount "$mnt"
stop_replica 1
finish
