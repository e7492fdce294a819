#!/bin/bash
# ZooKeeper's Java client authenticates by SASL: with Kerberos against a KDC on loopback, and with DIGEST-MD5.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/kerberos.common
. "$(dirname "$0")/../support/kerberos.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

compile SaslClient
port=$(free_ports 1)
# A replica whose own default realm is another one sees the clients as users of a foreign realm.
sed 's/default_realm = .*/default_realm = OTHER.TEST/' "$KRB5_CONFIG" >"$WORK/other.conf"

# run_client NAME ARGUMENT...
run_client() { (java_as "$1" SaslClient "127.0.0.1:$port" "${@:2}" 2>>"$WORK/client.log"); }

# sees WHAT EXPECTED NAME PATH
sees() {
    local got
    got=$(run_client "$3" "$4" | xargs)
    check "$1: $2" test "$got" == "$2" || echo "#   got: $got"
}

logged() { check "the log gives the reason: $1" eventually grep -q "warn .*SASL authentication failed: .*$1" "$WORK/pactd.log"; }

restart() {
    stop_pactd
    start_pactd --zookeeper "$port" "$@"
}

principal kafka/broker1.pact.test broker1
principal kafka/broker2.pact.test broker2
principal admin admin
for password in right wrong; do
    echo "Client { org.apache.zookeeper.server.auth.DigestLoginModule required username=bob password=$password; };" >"$WORK/$password.jaas"
done
{ sed s/Client/Server/ "$WORK/server.jaas" | sed 's/; };$/;/' && echo 'DigestLoginModule optional user_bob="right"; };'; } >"$WORK/both.jaas"

echo "# without SASL"
start_pactd --zookeeper "$port"
sees "a Kerberos client is told at once" AuthFailed broker1 /whole
sees "a DIGEST-MD5 client is told at once" AuthFailed right /bob

echo "# whole principals"
restart --zookeeper-keytab "$WORK/server.keytab" --zookeeper-sasl-super admin@PACT.TEST
sees "a broker has its whole principal" "SaslAuthenticated kafka/broker1.pact.test@PACT.TEST secret" broker1 /whole
sees "another broker is another user" "SaslAuthenticated kafka/broker2.pact.test@PACT.TEST NOAUTH" broker2 /whole
sees "the superuser reads everything" "SaslAuthenticated admin@PACT.TEST secret" admin /whole
cp "$WORK/server.keytab" "$WORK/old.keytab"
new_keys zookeeper/replica.pact.test server
sees "new keys in the keytab need no restart" "SaslAuthenticated admin@PACT.TEST secret" admin /whole
restart --zookeeper-keytab "$WORK/old.keytab"
sees "a ticket for another key is refused" AuthFailed admin /whole
logged 'kvno 3 not found in keytab'
KRB5RCACHEDIR=$WORK/missing restart --zookeeper-keytab "$WORK/server.keytab"
sees "a ticket is refused without a replay cache" AuthFailed admin /whole
logged "No such file or directory .*$WORK/missing"

echo "# the principal of the JAAS file"
principal other/replica.pact.test other
new_keys other/replica.pact.test server
sed 's/Client/Server/; s/other.keytab/server.keytab/' "$WORK/other.jaas" >"$WORK/only_other.jaas"
restart --zookeeper-sasl "$WORK/only_other.jaas"
sees "a ticket for another principal of the keytab is refused" AuthFailed admin /whole
logged 'zookeeper/replica.pact.test@PACT.TEST'
sed 's/principal="other/principal="unknown/' "$WORK/only_other.jaas" >"$WORK/unknown.jaas"
pactd_refuses 'unknown/replica.pact.test' --zookeeper-sasl "$WORK/unknown.jaas"

echo "# a keytab that does not answer"
# shellcheck disable=SC2317  # called by eventually
opens_fifo() { grep -qsE 'fifo_open|wait_for_partner' "/proc/$PACTD_PID"/task/*/{wchan,stack}; }
cp "$WORK/server.keytab" "$WORK/stuck.keytab"
restart --zookeeper-keytab "$WORK/stuck.keytab"
rm "$WORK/stuck.keytab" && mkfifo "$WORK/stuck.keytab"
run_client broker1 /whole >"$WORK/stuck" &
client=$!
check "the check of a ticket waits for the keytab" eventually opens_fifo
begin plain
is "another client connects meanwhile" new plain connect "$port"
is "another client writes meanwhile" /meanwhile plain create /meanwhile
check "the check still waits" opens_fifo
exec {fifo}<>"$WORK/stuck.keytab"
mv "$WORK/old.keytab" "$WORK/stuck.keytab"
exec {fifo}>&-
wait $client
check "the waiting client gets its answer" grep -q AuthFailed "$WORK/stuck"

echo "# shortened principals"
restart --zookeeper-keytab "$WORK/server.keytab" --zookeeper-sasl-remove host
sees "the host is removed" "SaslAuthenticated kafka@PACT.TEST NOAUTH" broker1 /whole
KRB5_CONFIG=$WORK/other.conf restart --zookeeper-keytab "$WORK/server.keytab" --zookeeper-sasl-remove host,realm
sees "a principal of a foreign realm stays whole" "SaslAuthenticated kafka/broker1.pact.test@PACT.TEST secret" broker1 /whole
options=(--zookeeper-sasl "$WORK/both.jaas" --zookeeper-sasl-remove 'host,realm' --zookeeper-require-auth)
restart "${options[@]}"
sees "the JAAS file names the keytab" "SaslAuthenticated kafka secret" broker1 /kafka
sees "both brokers are one user" "SaslAuthenticated kafka secret" broker2 /kafka
sees "DIGEST-MD5 works beside Kerberos" "SaslAuthenticated bob NOAUTH" right /kafka
sees "a wrong password is refused" AuthFailed wrong /kafka

echo "# a reconnection"
run_client broker1 /kafka again >"$WORK/again" &
client=$!
eventually grep -q secret "$WORK/again" || fail "the client does not read"
restart "${options[@]}"
wait $client
check "the client authenticates again and reads" test "$(xargs <"$WORK/again")" == "SaslAuthenticated kafka secret SaslAuthenticated secret"
stop_pactd
stop_kdc
finish
