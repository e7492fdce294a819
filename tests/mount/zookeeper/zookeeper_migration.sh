#!/bin/bash
# A real ZooKeeper with Kerberos ACLs, a znode of 10 MB and long names moves to three replicas. Its Java client keeps running with
# the same configuration.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/kerberos.common
. "$(dirname "$0")/../support/kerberos.common"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"

buffer=-Djute.maxbuffer=16000000
# answers WHAT EXPECTED COMMAND
answers() {
    local got=''
    echo "$3" >&"${CLIENT[1]}"
    read -r -t 240 got <&"${CLIENT[0]}"
    check "$1: $2" test "$got" == "$2" || echo "#   got: $got"
}
# shellcheck disable=SC2317  # called by eventually
serves() { (exec 3<>"/dev/tcp/127.0.0.1/$base" && printf srvr >&3 && timeout 2 grep -q ^Mode <&3) 2>/dev/null; }
start_on() {
    start_replica "$1" --zookeeper $((base + $1 - 1)) --zookeeper-sasl "$WORK/zookeeper.jaas" --zookeeper-sasl-remove host,realm
}

compile MovingClient
principal app/host1.pact.test app
principal intruder intruder
sed s/Client/Server/ "$WORK/server.jaas" >"$WORK/zookeeper.jaas"

echo "# ZooKeeper"
printf '%s\n' "dataDir=$WORK/zookeeper" "clientPort=$base" clientPortAddress=127.0.0.1 admin.enableServer=false \
    authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
    kerberos.removeHostFromPrincipal=true kerberos.removeRealmFromPrincipal=true >"$WORK/zoo.cfg"
java_as zookeeper $buffer org.apache.zookeeper.server.ZooKeeperServerMain "$WORK/zoo.cfg" >"$WORK/zookeeper.log" 2>&1 &
zookeeper=$!
eventually serves || fail "ZooKeeper does not start"
coproc CLIENT { java_as app $buffer MovingClient "$(served_at)" 2>"$WORK/client.log"; }
answers "the client creates its znodes" filled fill
answers "the client works on ZooKeeper" "1 0000000000 sasl:app" work
kill $zookeeper
wait $zookeeper

echo "# the move"
epoch=$("$PACT_BIN/pactctl" -j import -n "$WORK/zookeeper" 2>"$WORK/import.log" | sed -nE 's/.*"first_epoch":([0-9]+).*/\1/p')
start_ensemble 3 --first-epoch "$epoch"
check "ZooKeeper's files are imported" ctl import "$WORK/zookeeper"
for i in 1 2 3; do
    stop_replica $i
    start_on $i
done
eventually all_follow || fail "nobody leads"

echo "# three replicas"
answers "the same client goes on" "2 0000000001 sasl:app" work
leader_dies
answers "the client goes on after the leader's death" "3 0000000002 sasl:app" work
check "another Kerberos user is kept out" test "$(echo work | (java_as intruder $buffer MovingClient "$(served_at)"))" == NOAUTH
start_mount "$WORK/mnt"
check "a mount reads the large znode" cmp "$WORK/mnt/app/large" <(ctl get /app/large)
check "the large znode has 10 MB" test "$(stat -c %s "$WORK/mnt/app/large")" == 10000000
check "the replicas agree" eventually same_digests
kill "$CLIENT_PID"
stop_mount "$WORK/mnt"
stop_ensemble
stop_kdc
finish
