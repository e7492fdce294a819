#!/bin/bash
# ZooKeeper's Java client authenticates by SASL: with Kerberos against a KDC on loopback, and with DIGEST-MD5.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

packages=(krb5-kdc krb5-admin-server libzookeeper-java default-jdk-headless)
[[ $(dpkg-query -Wf '${db:Status-Status}\n' "${packages[@]}" 2>&1 | sort -u) == installed ]] ||
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${packages[@]}" >"$WORK/apt.log" 2>&1 ||
    fail "the packages cannot be installed"
classes=$WORK:/usr/share/java/zookeeper.jar:/usr/share/java/zookeeper-jute.jar:/usr/share/java/slf4j-nop.jar
javac -cp "$classes" -d "$WORK" "$(dirname "$0")/SaslClient.java" 2>"$WORK/javac.log" || fail "the client does not compile"

kdc_port=$(free_ports 1) port=$(free_ports 1)
export KRB5_CONFIG=$WORK/krb5.conf KRB5_KDC_PROFILE=$WORK/krb5.conf KRB5RCACHEDIR=$WORK
cat >"$KRB5_CONFIG" <<EOF
[libdefaults]
    default_realm = PACT.TEST
    dns_lookup_kdc = false
    dns_lookup_realm = false
    dns_canonicalize_hostname = false
    udp_preference_limit = 1
[realms]
    PACT.TEST = {
        kdc = 127.0.0.1:$kdc_port
        kdc_listen = 127.0.0.1:$kdc_port
        kdc_tcp_listen = 127.0.0.1:$kdc_port
        database_name = $WORK/principals
        key_stash_file = $WORK/stash
    }
[logging]
    kdc = FILE:$WORK/kdc.out
EOF
# A replica whose own default realm is another one sees the clients as users of a foreign realm.
sed 's/default_realm = .*/default_realm = OTHER.TEST/' "$KRB5_CONFIG" >"$WORK/other.conf"

# new_keys PRINCIPAL NAME: gives the principal new keys, and adds them to NAME.keytab
new_keys() { kadmin.local ktadd -k "$WORK/$2.keytab" "$1" >>"$WORK/kadmin.log" 2>&1 || fail "$1 gets no keys"; }
# principal PRINCIPAL NAME: also writes NAME.jaas for a client
principal() {
    kadmin.local addprinc -randkey "$1" >>"$WORK/kadmin.log" 2>&1 || fail "$1 is not created"
    new_keys "$1" "$2"
    echo "Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true
        keyTab=\"$WORK/$2.keytab\" principal=\"$1\"; };" >"$WORK/$2.jaas"
}

# run_client NAME ARGUMENT...
run_client() {
    java -XX:TieredStopAtLevel=1 -cp "$classes" -Djava.security.krb5.conf="$WORK/krb5.conf" -Djava.security.auth.login.config="$WORK/$1.jaas" \
        -Dzookeeper.server.principal=zookeeper/replica.pact.test SaslClient "127.0.0.1:$port" "${@:2}" 2>>"$WORK/client.log"
}

# sees WHAT EXPECTED NAME PATH
sees() {
    local got
    got=$(run_client "$3" "$4" | xargs)
    check "$1: $2" test "$got" == "$2" || echo "#   got: $got"
}

restart() {
    stop_pactd
    start_pactd --zookeeper "$port" "$@"
}

kdb5_util create -s -P "$RANDOM$RANDOM" >"$WORK/kadmin.log" 2>&1 || fail "the KDC has no database"
principal zookeeper/replica.pact.test server
principal kafka/broker1.pact.test broker1
principal kafka/broker2.pact.test broker2
principal admin admin
for password in right wrong; do
    echo "Client { org.apache.zookeeper.server.auth.DigestLoginModule required username=bob password=$password; };" >"$WORK/$password.jaas"
done
{ sed s/Client/Server/ "$WORK/server.jaas" | sed 's/; };$/;/' && echo 'DigestLoginModule optional user_bob="right"; };'; } >"$WORK/both.jaas"
krb5kdc -n &
kdc=$!
eventually grep -qs 'commencing operation' "$WORK/kdc.out" || fail "the KDC does not start"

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
check "the log gives the reason" grep -q 'warn .*SASL authentication failed: .*GSSAPI' "$WORK/pactd.log"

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
kill $kdc
finish
