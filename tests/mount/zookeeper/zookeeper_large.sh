#!/bin/bash
# ZooKeeper clients write values and multis of up to 16 MiB through three replicas, and list more than 64 MiB of names.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"

hash_of() { sha256sum | cut -d' ' -f1; }
head -c 16M /dev/urandom >"$WORK/largest"
head -c 3000001 /dev/urandom >"$WORK/large"
largest=$(hash_of <"$WORK/largest") large=$(hash_of <"$WORK/large")

start_served
leader=$(leader)
follower=$((leader % 3 + 1))
begin writer
begin reader
is "a client connects to a follower" new writer connect $((base + follower - 1))
is "another client connects to the leader" new reader connect $((base + leader - 1))
zk reader watch / 1 >/dev/null

echo "# values"
is "the read behind a large create sees the value" "$large" writer put_file create /value "$WORK/large"
is "the read behind the largest write sees the value" "$largest" writer put_file set /value "$WORK/largest"
zk reader sync >/dev/null
is "each write gives one event" "created /value, changed /value" reader events_so_far
is "each write is one change" 1 reader stat /value version
check "pactctl reads the value" test "$(ctl get /value | hash_of)" == "$largest"
is "a large create of an existing znode fails" "error -110" writer put_file create /value "$WORK/large"
is "the failed create has changed nothing" "$largest" reader digest /value

echo "# multis"
is "a directory is created" /d writer create /d
is "a small znode is created" /d/150 writer create /d/150
is "a large multi fails at a late operation" "error -110" writer create_many /d/ 160 20000
is "the failed multi has created nothing" 1 writer stat /d children
is "a multi of 16 MB succeeds" "done" writer create_many /d/n 160 100000
is "the last znode of the multi has its data" 100000 writer stat /d/n159 length

echo "# a leader dies during a write"
zk writer put_file set /value "$WORK/large" >"$WORK/answer" &
kill_replica "$leader"
wait $!
start_on "$leader"
# A replica that stays without a leader for too long disconnects its clients, and the outcome is then open.
if [[ $(<"$WORK/answer") == "$large" ]]; then
    is "the write is done once" 2 writer stat /value version
else
    eventually all_follow && zk writer connect $((base + follower - 1)) >/dev/null
    check "the value is the old or the new one" grep -qxE "$large|$largest" <(zk writer digest /value)
fi
if [[ ${PACT_SOAK:-} ]]; then
    echo "# a long listing"
    # shellcheck disable=SC2317  # called by eventually
    fills() { # NUMBER: a multi whose answer was lost may have been done
        zk writer connect $((base + follower - 1))
        [[ $(zk writer create_many "/d/150/$(printf %07000d "$1")-" 500) =~ done|-110 ]]
    }
    for i in {1..20}; do
        eventually fills "$i" || fail "multi $i is not done"
    done
    for i in 1 2 3; do
        eventually all_follow && zk reader connect $((base + i - 1)) >/dev/null
        is "replica $i sends 70 MB of names" 10000 reader count /d/150
    done
fi
check "the replicas agree" eventually same_digests
stop_ensemble

echo "# TLS"
port=$(free_ports 1)
make_authority authority
make_certificate authority server /CN=server
options=(--zookeeper-tls "$port" --zookeeper-cert "$certificates/server.pem" --zookeeper-cert-key "$certificates/server.key")
start_pactd "${options[@]}"
begin secure
zk secure tls "$certificates/authority.pem" >/dev/null
is "a client connects with TLS" new secure connect "$port"
is "a large value passes through TLS" "$large" secure put_file create /value "$WORK/large"
stop_pactd
finish
