#!/bin/bash
# A switch that the check has passed admits the same clients at the same addresses: the ports of a server's line, the trust stores,
# authorities that only Java accepts, unknown settings, and settings for a kind of SASL that nobody uses.
# The test has a network of its own, because the check connects to the addresses of zoo.cfg.
[[ ${PACT_OWN_NAMESPACE:-} ]] || PACT_OWN_NAMESPACE=1 exec unshare --mount --propagation private --net bash "$0"
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

zoo=$WORK/zoo-1 cfg=$WORK/zoo-1/zoo.cfg line=server.1=127.0.0.1:2888:3888
ip link set lo up
mkdir "$WORK/etc"
cd "$certificates" || exit
make_authority servers
make_authority clients
make_certificate servers server /CN=server
configure_hosts 1 "ssl.keyStore.location=$PWD/server.pem" "ssl.trustStore.location=$PWD/servers.pem"
write_zookeeper 1
grep -v ^clientPort "$cfg" >"$WORK/base.cfg"

cfg_has() { printf '%s\n' "$@" | cat "$WORK/base.cfg" - >"$cfg"; }
config_dir=$WORK/etc
trial() { "$PACT_BIN/pactctl" --config-dir "$config_dir" from-zookeeper -n "$@" "$cfg" "$WORK/data-1"; }
says() { prints "$1" "$2" trial "${@:3}"; } # STATUS TEXT [OPTION...]
result_has() { trial --json "${@:2}" | jq -e "$1"; }
is_silent() { result_has '.warnings + .refusals == 0'; }
# Writes the printed settings into pactd.conf, and changes them. Without an argument, the host has no pactd.conf.
conf_with() { # [SED_SCRIPT]
    local settings
    rm -f "$WORK/etc/pactd.conf"
    (($#)) || return 0
    settings=$(trial 2>/dev/null | grep '^ .* = ')
    printf '%s\n' 'id = 1' "data = $WORK/data-1" "ensemble = $ENSEMBLE" "$settings" | sed "$1" >"$WORK/etc/pactd.conf"
}
port=${ZK_PORTS[1]} tls=$((port + 1)) other=$((port + 2))

echo "# the server's line"
echo JVMFLAGS=-Djava.net.preferIPv4Stack=true >"$zoo/java.env"
ports_are() { # PLAIN TLS LINE...
    cfg_has "${@:3}"
    check "${*:3} gives $1 and $2" result_has "[.settings.zookeeper, .settings[\"zookeeper-tls\"] | . // \"none\"] == [\"$1\", \"$2\"]" \
        --accept local-users
}
ports_are "127.0.0.1:$port" "127.0.0.2:$tls" "$line;127.0.0.1:$port;127.0.0.2:$tls"
ports_are "0.0.0.0:$port" "[::1]:$tls" "$line:participant;$port;[::1]:$tls"
ports_are none "0.0.0.0:$tls" "$line;;$tls"
ports_are "0.0.0.0:$port" none "$line;$port;"
ports_are "127.0.0.1:$port" "127.0.0.1:$tls" "$line;127.0.0.1:$port;127.0.0.1:$tls" "clientPort=$port" "secureClientPort=$tls" \
    secureClientPortAddress=0.0.0.0
ports_are "127.0.0.1:$other" none "$line;2181" "clientPort=$other" clientPortAddress=127.0.0.1
ports_are "127.0.0.1:$port" "127.0.0.1:$other" "$line;0.0.0.0:$port;$tls" {client,secureClient}PortAddress=127.0.0.1 "secureClientPort=$other"
ports_are "127.0.0.1:$other" none "$line;127.0.0.1:2181" "clientPort=$other"
ports_are "0.0.0.0:$other" none "$line;127.0.0.1:2181" "clientPort=$other" clientPortAddress=0.0.0.0
cfg_has "$line;$port;tls"
check "a malformed port for TLS is refused" says 1 'is not server.ID='

echo "# a pactd.conf that opens more"
cfg_has "clientPort=$port" clientPortAddress=127.0.0.1
for host in '[::]' 0.0.0.0 192.0.2.1; do
    conf_with "s/zookeeper = .*/zookeeper = $host:$port/"
    check "$host in place of loopback is named" says 0 "but ZooKeeper is open only at 127.0.0.1:$port"
done
conf_with "s/zookeeper = .*/zookeeper = $port\nlisten = 0.0.0.0/"
check "so is a port that follows listen" says 0 'but ZooKeeper is open only at' --accept pactd-check
cfg_has "clientPort=$port" clientPortAddress=192.0.2.1
conf_with "s/zookeeper = .*/zookeeper = [::]:$port/"
check "and all addresses in place of one" says 0 "but ZooKeeper is open only at 192.0.2.1:$port"
cfg_has "secureClientPort=$tls"
check "and a port that ZooKeeper lacks" says 0 "zookeeper = [::]:$port, but ZooKeeper has no such port" --accept local-users
check "a ZooKeeper that needs certificates is not opened to local users" says 1 '(--accept local-users '

echo "# a pactd.conf that pactd refuses"
cfg_has "clientPort=$port"
conf_with 's/words = .*/words = reqs/'
check "is refused without a unit too" says 1 '"reqs" is not a four-letter command'
check "unless the operator accepts that" says 0 'warning: the settings have not passed' --accept pactd-check

echo "# trust stores"
conf_with
with_tls=("clientPort=$port" "secureClientPort=$tls")
cfg_has "${with_tls[@]}" "ssl.server.trustStore.location=$PWD/clients.pem" ssl.server.trustStore.password= ssl.client.keyStore.location=/client.jks
check "the store for the clients' authorities counts" says 0 "zookeeper-ca = $PWD/clients.pem"
check "without a warning" is_silent
conf_with s/clients.pem/servers.pem/
check "a pactd.conf with the other store is named" says 0 "lacks zookeeper-ca = $PWD/clients.pem"
conf_with
cfg_has "${with_tls[@]}" ssl.server.trustStore.location=/clients.jks ssl.trustStore.type=PEM
check "that store has a format of its own" says 0 'zookeeper-ca = FILE'
cfg_has "${with_tls[@]}" ssl.server.trustStore.location=
check "an empty setting names no store" says 0 "zookeeper-ca = $PWD/servers.pem"
# shellcheck disable=SC2016 # The text is that of another script.
cfg_has "${with_tls[@]}" && echo 'JVMFLAGS=-Dzookeeper.ssl.server.trustStore.location=$STORE' >"$zoo/java.env"
check "an unreadable one is refused, and the other store is not proposed" says 1 'zookeeper-ca = FILE'
rm "$zoo/java.env"
cfg_has "${with_tls[@]}" ssl.trustStore.location=/missing.pem
check "a file that pactd cannot read is named" says 0 '/missing.pem: No such file'

echo "# authorities"
cfg_has "${with_tls[@]}" "ssl.trustStore.location=$PWD/trusted.pem"
authority_says() { cat "${@:2}" >trusted.pem && says 0 "$PWD/trusted.pem: the clients of the authority \"CN=authority $1"; } # TEXT FILE...
if installed faketime; then
    for age in -400d +400d; do
        faketime -f $age openssl req -x509 -key clients.key -subj '/CN=authority clients' -days 365 -out ./$age.pem
    done
    check "an expired one is named" authority_says 'clients" will be refused: certificate has expired' servers.pem ./-400d.pem
    check "and counts as a warning" result_has '.warnings == 1'
    check "so is one of the future" authority_says 'clients" will be refused: certificate is not yet valid' ./+400d.pem
    openssl req -x509 -key servers.key -subj '/CN=authority clients' -out namesake.pem
    check "a successor with another key does not help" authority_says 'clients" will be refused' namesake.pem ./-400d.pem
    cat ./-400d.pem clients.pem >trusted.pem
    check "a renewed one is not named" is_silent
    conf_with s/trusted.pem/-400d.pem/
    check "the file of pactd.conf counts" says 0 '/-400d.pem: the clients of'
    check "pactd --check warns, and passes" prints 0 'pactd: warning: ' "$PACT_BIN/pactd" --check --config "$WORK/etc/pactd.conf"
    conf_with
fi
openssl req -x509 -newkey rsa:512 -nodes -subj '/CN=authority weak' -keyout weak.key -out weak.pem 2>/dev/null
check "a short key is named" authority_says 'weak" will be refused: its key is too short' weak.pem

echo "# unknown settings"
for name in ssl.newStore.location newAuthProvider enforce.auth.newer sasl.newer kerberos.newer X509Newer; do
    cfg_has "clientPort=$port" "$name=secret"
    check "$name is refused" says 1 "$name: this setting is unknown, and is not carried over; it may guard access (--accept $name "
    check "and can be accepted" says 0 "warning: $name: " --accept $name
done
check "its value is not shown" not grep secret <(trial 2>&1)
cfg_has "clientPort=$port" && echo JVMFLAGS=-Dzookeeper.ssl.newer=1 >"$zoo/java.env"
check "so is an option of Java" says 1 '(--accept ssl.newer '
echo 'JVMFLAGS="-Dcom.sun.management.jmxremote.authenticate=false -Dssl.newer=1"' >"$zoo/java.env"
check "but not a property of another library" is_silent

echo "# names with ZooKeeper's own prefix"
rm "$zoo/java.env"
for name in zookeeper.{sasl.client,sessionRequireClientSASLAuth,ssl.keyStore.location,superUser,snapCount}; do
    cfg_has "clientPort=$port" "$name=secret"
    check "$name is only a warning" says 0 "warning: $name: ZooKeeper ignores this name"
done
check "its value is not shown" not grep secret <(trial 2>&1)
cfg_has "clientPort=$port" zookeeper.sessionRequireClientSASLAuth=true zookeeper.tickTime=1
check "such lines are not carried over" result_has '.settings | has("zookeeper-require-auth") or .["zookeeper-timeouts"] == "2-20" | not'
cfg_has "clientPort=$port" zookeeper.sasl.client=true
check "a command that accepts the name still passes" says 0 'warning: zookeeper.sasl.client: ' --accept zookeeper.sasl.client
cfg_has "clientPort=$port" zookeeper.skipACL=no skipACL=yes
check "the name without the prefix is still refused" says 1 '(--accept skipACL '
cfg_has "clientPort=$port" zookeeperAuth=1
check "so is a name that only begins like the prefix" says 1 '(--accept zookeeperAuth '
cfg_has "clientPort=$port" zookeeper.skipACL=no && echo JVMFLAGS=-Dzookeeper.skipACL=yes >"$zoo/java.env"
check "and an option of Java, where the prefix counts" says 1 '(--accept skipACL '
cfg_has "clientPort=$port"

echo "# SASL"
passwords='org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret";'
kerberos='com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/keytab";'
status_with() { # STATUS OPTION WHAT JAAS
    echo "JVMFLAGS=\"-Djava.security.auth.login.config=$zoo/jaas -D$2\"" >"$zoo/java.env"
    install -m 600 /dev/stdin "$zoo/jaas" <<<"$4"
    check "$2 with $3 gives the status $1" says "$1" "${2#zookeeper.}: pactd"
}
for option in java.security.krb5.{conf=/other.conf,realm=EXAMPLE.COM}; do
    status_with 0 "$option" 'only passwords' "Server { $passwords };"
    status_with 0 "$option" 'Kerberos between the servers' "Server { $passwords }; QuorumServer { $kerberos };"
    status_with 1 "$option" 'Kerberos' "Server { $kerberos };"
    status_with 1 "$option" 'Kerberos and its default keytab' "Server { $passwords ${kerberos% keyTab*}; };"
done
status_with 0 zookeeper.fips-mode=true 'only Kerberos' "Server { $kerberos }; Client { $passwords };"
status_with 1 zookeeper.fips-mode=true 'passwords' "Server { $kerberos $passwords };"
status_with 1 zookeeper.fips-mode=true 'a malformed file' "Server { $kerberos"
rm "$zoo/java.env"
cfg_has "clientPort=$port" authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider kerberos.removeHostFromPrincipal=true
check "a provider without a running server is a warning" says 0 'warning: an authProvider names SASL, but no JAAS file is known'
conf_with "\$a zookeeper-sasl = $zoo/jaas"
check "with the operator's file, the other settings for SASL are needed" says 0 'lacks zookeeper-sasl-remove = host' --accept pactd-check

echo "# a host with systemd"
{ mount -t tmpfs none /run && mkdir -p /run/systemd/system && cp -a /etc /run && rm -rf /run/etc/pactfs &&
    ln -s "$WORK/etc" /run/etc/pactfs && mount --bind /run/etc /etc; } || fail "the test has no /etc of its own"
config_dir=/etc/pactfs
cfg_has "${with_tls[@]}" secureClientPortAddress=127.0.0.1
conf_with ''
check "the printed settings pass" is_silent
conf_with "s/zookeeper-tls = .*/zookeeper-tls = 0.0.0.0:$tls/"
check "a wider port is refused" says 1 "open only at 127.0.0.1:$tls (--accept zookeeper-tls "
conf_with s/servers.pem/weak.pem/
check "an unusable authority is one warning" result_has '.warnings == 1 and .refusals == 0'
check "which is printed once" test "$(trial 2>&1 | grep -c 'its key is too short')" = 1
conf_with s/servers.pem/missing.pem/
check "a missing file is refused" says 1 'missing.pem: No such file'
finish
