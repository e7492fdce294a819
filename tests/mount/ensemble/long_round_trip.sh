#!/bin/bash
# Commands, mounts and replicas connect over a round trip of 600 ms, as through a satellite. TCP's own handshake takes that long too,
# which a proxy would hide.
# Label: default
[[ ${PACT_OWN_NETWORK:-} ]] || PACT_OWN_NETWORK=1 exec unshare --net bash "$0" "$@"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
[[ -c /dev/net/tun ]] || skip "there is no /dev/net/tun"
cd "$WORK" || exit 1

# What is sent to 127.0.0.2 leaves through a TUN device, and returns late to 127.0.0.1.
{ ip link set lo up && ip address delete 127.0.0.1/8 dev lo && ip address add 127.0.0.1/32 dev lo && ip tuntap add path mode tun &&
    echo 1 >/proc/sys/net/ipv4/conf/path/route_localnet && ip link set path up && ip route add 127.0.0.2 dev path src 127.0.0.1; } ||
    fail "the long path cannot be made"
"$PACT_TESTS/bench/bench_delay" path 600 0 &
far() { "$PACT_BIN/pactctl" -s "$FAR" "$@"; }
says() { [[ $("${@:2}") == *"$1"* ]]; } # TEXT COMMAND...

echo "# the clients are far from the replicas"
start_ensemble 3
eventually all_follow || fail "a replica does not follow"
ctl create /file old >/dev/null
FAR=127.0.0.2:${CLIENT_PORTS[1]}
check "pactctl reads from its only server" says old far get /file
check "it gets the status" says leader far status
check "it loads the whole tree" far backup "$WORK/backup"
FAR=${SERVERS//127.0.0.1/127.0.0.2}
check "it writes with a list of servers" far set /file new
mount_at "$WORK/m" "$FAR" -o consistency=open
check "a mount reads" grep -qx new m/file
stop_mount "$WORK/m"
stop_ensemble

echo "# the replicas are far from each other"
rm -r "$WORK"/data-*
ENSEMBLE=${ENSEMBLE//127.0.0.1/127.0.0.2}
for i in 1 2 3; do start_replica "$i" --listen 127.0.0.1; done
eventually all_follow || fail "the replicas elect no leader"
check "they commit a write" eventually ctl mkdir -p /far
finish
