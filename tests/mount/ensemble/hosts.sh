#!/bin/bash
# Replicas work on hosts whose own name resolves to loopback, as Debian's installer sets it up, and on hosts behind NAT.
# Each host has a network namespace on one bridge, and its own /etc/hosts.
# shellcheck disable=SC2016  # what is given to `eval` expands there
[[ ${HOSTS_INSIDE:-} ]] || HOSTS_INSIDE=1 exec unshare --mount --propagation private --net bash "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

# --- the hosts ---

prefix=hosts$$ peer_port=7281 client_port=7181
trap 'network_down; cleanup' EXIT
network_down() {
    local name
    for name in "$prefix"-{1,2,3,inside}; do ip netns del "$name"; done
} 2>/dev/null

# Runs a command on host I, with its /etc/hosts.
within() {
    WITHIN=(nsenter --net="/run/netns/${NETNS[$1]}" unshare --mount
        bash -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$WORK/hosts-$1")
}
# plug NAME INTERFACE BRIDGE ADDRESS: a cable from the host to the bridge
plug() {
    ip link add "$1.$2" type veth peer name "$2" netns "$prefix-$1"
    ip link set "$1.$2" master "$3" up
    ip -n "$prefix-$1" address add "$4/24" dev "$2"
    ip -n "$prefix-$1" link set "$2" up
}
host_up() {
    ip netns add "$prefix-$1"
    ip -n "$prefix-$1" link set lo up
}

ip link set lo up
for bridge in lan private; do
    ip link add $bridge type bridge || fail "a bridge cannot be made"
    ip link set $bridge up
done
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null || fail "keygen"
for i in 1 2 3; do
    host_up $i
    plug $i lan lan 10.88.0.$i
    NETNS[i]=$prefix-$i CLIENT_PORTS[i]=$client_port
    printf '127.0.0.1 localhost\n127.0.1.1 node%s\n' $i >"$WORK/hosts-$i"
    for j in 1 2 3; do
        ((i == j)) || echo "10.88.0.$j node$j" >>"$WORK/hosts-$i"
    done
done
# members HOST...: sets up a new ensemble with one member on each host, numbered from 1
members() {
    local i=0 host
    rm -rf "$WORK"/data-* "$WORK"/replica-*.log
    ENSEMBLE=''
    for host; do ENSEMBLE+=${ENSEMBLE:+,}$((++i))=$host:$peer_port:$client_port; done
}
logged() { grep -qE -- "$2" "$WORK/replica-$1.log"; }
# Prints the address at which replica I listens for its clients.
listens() { nsenter --net="/run/netns/${NETNS[$1]}" ss -Hltn | sed -nE "s/.* ([^ ]+):$client_port .*/\\1/p" | sort | paste -sd ' '; }
# serves HOST FROM: host FROM reaches the replica on HOST, and that replica knows the leader
serves() {
    local WITHIN
    within "$2"
    SERVERS=$1:$client_port ctl ls
}

echo "# host names, each host's own at 127.0.1.1"
members node1 node2 node3
for i in 1 2 3; do start_replica $i; done
check "the three find each other" eventually eval 'serves node1 2 && serves node2 3 && serves node3 1'
check "the log says why they listen at all addresses" \
    logged 1 'info replica 1: listens at all addresses of this host: node1 is a loopback address here'
stop_ensemble

echo "# the host's own name for the other ports"
http_answers() { nsenter --net="/run/netns/${NETNS[$2]}" curl -fsS --noproxy '*' --max-time 30 "http://$1:7381/health"; } # HOST FROM
members node1 node2 node3
echo '127.0.0.1 private' >>"$WORK/hosts-3"
start_replica 1 --http node1:7381 --zookeeper node1:2181
start_replica 2 --http node2:7381 --listen 0.0.0.0
start_replica 3 --http private:7381
for i in 1 2 3; do eventually logged $i 'serving on port'; done
for i in 1 2; do
    check "host $i reaches its HTTP port" http_answers 127.0.1.1 $i
    check "  but another host does not" not http_answers 10.88.0.$i 3
    check "  and the log says why" eventually logged $i "warn.* --http node$i:7381: only this host"
done
check "the port for ZooKeeper clients gets a warning" eventually logged 1 'warn.* --zookeeper node1:2181: only this host'
check "another name for loopback keeps the port local" eval 'http_answers 127.0.0.1 3 && ! http_answers 10.88.0.3 1'
stop_ensemble

echo "# a list on loopback altogether"
members node1
start_replica 1
check "stays there, and says so" eventually logged 1 'replica 1: only this host can reach it .*: node1 is a loopback'
check "at $(listens 1)" test "$(listens 1)" == 127.0.1.1
stop_replica 1

echo "# names with several addresses, of which the first is nobody's"
members node1 node2 node3
for i in 1 2 3; do
    ip -n "$prefix-$i" address add fd88::$i/64 dev lan nodad
    echo '127.0.0.1 localhost' >"$WORK/hosts-$i"
    for j in 1 2 3; do
        ((i == j)) || echo "10.88.0.20$j node$j" >>"$WORK/hosts-$i"
        printf '10.88.0.%s node%s\nfd88::%s node%s\n' $j $j $j $j >>"$WORK/hosts-$i"
    done
done
for i in 1 2 3; do start_replica $i; done
check "the three find each other" eventually eval 'serves node1 2 && serves node2 3 && serves node3 1'
check "a replica listens at all that its name has: $(listens 1)" test "$(listens 1)" == "10.88.0.1 [fd88::1]"
ip -n "$prefix-2" address del 10.88.0.2/24 dev lan
check "one that has lost its IPv4 address is found by IPv6" eventually serves node2 1
stop_ensemble
ip -n "$prefix-2" address add 10.88.0.2/24 dev lan

echo "# a container: the others reach it by its host's address"
host_up inside
plug inside eth0 private 10.88.1.2
plug 1 inside private 10.88.1.1
ip -n "$prefix-inside" route add default via 10.88.1.1
nsenter --net="/run/netns/$prefix-1" bash -c 'echo 1 >/proc/sys/net/ipv4/ip_forward' || fail "no forwarding"
nsenter --net="/run/netns/$prefix-1" nft -f - <<<"table ip nat {
    chain in { type nat hook prerouting priority dstnat; ip daddr 10.88.0.1 tcp dport { $peer_port, $client_port } dnat to 10.88.1.2; }
    chain out { type nat hook postrouting priority srcnat; ip saddr 10.88.1.2 masquerade; }
}" || fail "no address can be translated"
NETNS[1]=$prefix-inside
members 10.88.0.1 10.88.0.2 10.88.0.3
for i in 1 2 3; do start_replica $i; done
check "it is one of three" eventually eval 'serves 10.88.0.1 2 && serves 10.88.0.2 3 && serves 10.88.0.3 2'
check "and listens at all of its addresses" \
    logged 1 'replica 1: listens at all addresses of this host: no interface has that of 10.88.0.1'
check "the others listen where the list has them: $(listens 2)" test "$(listens 2)" == 10.88.0.2
check "and say nothing" not logged 2 'listens at'
stop_replica 1
start_replica 1 --listen 10.88.1.2
check "it can be told where to listen" eventually serves 10.88.0.1 2
check "at $(listens 1)" test "$(listens 1)" == 10.88.1.2
check "it says so" logged 1 'replica 1: listens at 10.88.1.2:7181, its peers know it as 10.88.0.1'
stop_ensemble
finish
