#!/bin/bash
# Each port of a replica that listens at [::] accepts IPv4 too, whatever net.ipv6.bindv6only says.
[[ ${ANY_ADDRESS_INSIDE:-} ]] || ANY_ADDRESS_INSIDE=1 exec unshare --net bash "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

accepts() { : <>"/dev/tcp/$1/$2"; }

ip link set lo up
ip -6 address show lo | grep -q ::1 || skip "there is no IPv6"
"$PACT_BIN/pactctl" keygen "$WORK/keys" >/dev/null || fail "keygen"
zookeeper=$(free_ports 2) http=$((zookeeper + 1))
for only in 0 1; do
    echo $only >/proc/sys/net/ipv6/bindv6only || skip "net.ipv6.bindv6only cannot be set"
    start_pactd --key "$WORK/keys/replica.key" --listen :: --zookeeper "[::]:$zookeeper" --zookeeper-plain --http "[::]:$http"
    for port in "$PORT" "$zookeeper" "$http"; do
        for host in ::1 127.0.0.1; do
            check "port $port accepts $host with bindv6only=$only" eventually accepts $host "$port"
        done
    done
    stop_pactd
done
finish
