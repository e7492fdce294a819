#!/bin/bash
# The clients of a follower write more at once than its link to the leader can queue. They must wait, and nothing may break.
# shellcheck source=tests/mount/support/three_hosts.common
. "$(dirname "$0")/../support/three_hosts.common"
# shellcheck source=tests/mount/support/quotes.common
. "$support/quotes.common"
python3 -c 'import kazoo' 2>/dev/null || skip "the package python3-kazoo is not installed"

elections() { cat "$WORK"/replica-?.log | grep -c 'looks for'; }
sessions() { grep -h '^session ' "$WORK"/m?/.pact/session; }
from_clients() { python3 "$(dirname "$0")/../zookeeper/burst.py" "$(zookeeper_at "$follower")" 50 900000; }
from_mounts() {
    local mnt i pid writers=() status=0
    for mnt in "$WORK"/m?; do
        for i in {1..8}; do
            dd if="$WORK/content" of="$mnt/${mnt##*/}-$i" bs=1M conv=fsync status=none &
            writers+=($!)
        done
    done
    for pid in "${writers[@]}"; do wait "$pid" || status=1; done
    return $status
}

start_hosts --silence 5000
follower=$(($(leader) % 3 + 1))
for i in {1..6}; do mount_at "$WORK/m$i" "$(server_of $follower)" -o op_timeout=120s,session_timeout=30s; done
noise 900000 >"$WORK/content"
narrow $follower 100mbit || skip "the kernel lacks the queueing discipline tbf"
elections=$(elections) sessions=$(sessions)

from_mounts &
mounts=$!
check "50 ZooKeeper clients each write 900 kB at once" from_clients
check "meanwhile 6 mounts each write 8 such files at once" wait $mounts
check "the last file is whole" cmp "$WORK/content" <(ctl get /m6-8)
check "no replica has lost its leader" test "$(elections)" == "$elections"
check "each mount has kept its session" test "$(sessions)" == "$sessions"
check "the replicas agree" eventually same_digests

narrow $follower 1mbit
cp "$WORK/content" "$WORK/m1/slowly" &
logs_quote "$WORK/replica-$follower.log" 'the link to member'
narrow $follower 100mbit
check "a write over a slow link succeeds" wait $!
finish
