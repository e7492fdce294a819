#!/bin/bash
# A mount reaches replicas that are all far away. It prefers a near replica, and returns to that one after a failure.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

support=$(realpath "$(dirname "$0")/../support")
cd "$WORK" || exit 1
declare -a FAR
start_ensemble 3
eventually all_follow || fail "a replica does not follow"
for i in 1 2 3; do
    python3 "$support/slow_link.py" "${CLIENT_PORTS[i]}" 100000000 240 >"port-$i" &
    eventually test -s "port-$i" || fail "the slow link does not start"
    FAR[i]=127.0.0.1:$(<"port-$i")
done
ctl create /file old >/dev/null

echo "# no link comes up as quickly as in one data center"
mount_at "$WORK/far" "${FAR[1]},${FAR[2]}"
check "the mount reads" grep -qx old far/file
stop_mount "$WORK/far"

echo "# one replica is near"
near=$(($(leader) % 3 + 1))
stop_replica "$near"
mount_at "$WORK/m" "${FAR[near % 3 + 1]},127.0.0.1:${CLIENT_PORTS[near]}"
check "the mount takes the far replica while the near one is down" attached_to $((near % 3 + 1)) m
before=$(grep '^session ' m/.pact/session) || fail "the mount has no session"
start_replica "$near"
check "it moves to the near replica once that is back" eventually attached_to "$near" m
check "it writes there" dd of=m/file conv=fsync status=none <<<new
check "it has kept its session" grep -qx "$before" m/.pact/session
finish
