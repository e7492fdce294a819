#!/bin/bash
# Neither a principal that opens all the links it can get, nor connections without a key, can lock others out. The
# replica has few descriptors, so that its ports fill quickly.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
zookeeper=$(free_ports 3) port=$((zookeeper + 1))
SERVERS=127.0.0.1:$port
(ulimit -n 128 && exec "$PACT_BIN/pactd" --id 1 --data "$DATA" --ensemble "1=127.0.0.1:$((port + 1)):$port" \
    --key "$KEYS/replica.key" --zookeeper "$zookeeper" --zookeeper-as guests 2>"$WORK/pactd.log") &
PACTD_PID=$!
started "$WORK/pactd.log" $PACTD_PID 'serving on port' pactd
for name in greedy other guests; do
    ctl grant --key-out "$WORK/$name.key" $name / r >/dev/null || fail "no grant"
done
as() { "$PACT_BIN/pactctl" -s "$SERVERS" --key "$WORK/$1.key" "${@:2}"; }

# crowd PORT: opens more connections than the replica has descriptors, which stay open and say nothing
crowd() {
    local fd
    for _ in {1..150}; do
        exec {fd}<>"/dev/tcp/127.0.0.1/$1"
        silent+=("$fd")
    done
}
disperse() {
    local fd
    for fd in "${silent[@]}"; do exec {fd}>&-; done
    silent=()
}
silent=() watchers=()

echo "# links of mounts and pactctl"
# A watcher closes its first link and opens another, so a place is taken for good only when the watch has begun.
for i in {1..27}; do
    "$PACT_BIN/pactctl" -s "$SERVERS" --key "$WORK/greedy.key" watch / >"$WORK/watcher-$i" 2>&1 &
    watchers+=($!)
    eventually grep -q '^watching' "$WORK/watcher-$i" || fail "watcher $i does not get in: $(<"$WORK/watcher-$i")"
done
pass "a principal gets its share"
check "its next client is told why there is no more" grep 'room for another client' <(as greedy status 2>&1)
check "the log names the principal" grep -q 'no more can be for greedy, which has 27 of them' "$WORK/pactd.log"
check "another principal gets in" as other ls /
crowd "$port"
check "also among connections without a key" as other ls /
check "and an administrator can revoke" ctl revoke greedy
disperse
kill "${watchers[@]}" 2>/dev/null
wait "${watchers[@]}"

echo "# ZooKeeper's port"
begin guest
crowd "$zookeeper"
is "a client gets in among connections without a session" new guest connect "$zookeeper"
crowd "$zookeeper"
is "and further ones do not displace it" zookeeper guest ls /
disperse
# Prints how many of 60 clients get a session. The port has 64 places.
sessions() {
    python3 - "$zookeeper" <<'END'
import socket, struct, sys
greeting = struct.pack(">iqiqi16s", 0, 0, 30000, 0, 16, bytes(16))
clients = []
for _ in range(60):
    client = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
    client.sendall(struct.pack(">i", len(greeting)) + greeting)
    if client.recv(64):
        clients.append(client)
print(len(clients))
END
}
check "a principal gets three quarters of the port" test "$(sessions)" = 47
check "the log says why it gets no more" grep -q 'its principal has its share of the connections' "$WORK/pactd.log"
stop_pactd
finish
