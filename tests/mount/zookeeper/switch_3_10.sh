#!/bin/bash
# Three servers of ZooKeeper 3.10 switch to pactd and back, with the printed settings. Their lines name the ports for TLS, and the
# clients' authority has a store of its own. The same certificates are admitted all the time, and a session stays.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
# shellcheck source=tests/mount/support/switch.common
. "$SYSTEMS/../../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$SYSTEMS/../../support/zookeeper_clients.common"
installed faketime || skip
download zookeeper-3.10
ZK_CLASSPATH="$SYSTEMS:$JARS/*"

make_authority servers
make_authority clients
make_certificate servers server /CN=server
make_certificate servers stranger /CN=web
make_certificate clients web /CN=web
faketime -f -400d openssl req -x509 -key "$certificates/clients.key" -subj '/CN=authority clients' -days 365 -out trusted.pem
configure_hosts 3 maxSessionTimeout=300000 maxClientCnxns=0 serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
    "ssl.keyStore.location=$certificates/server.pem" "ssl.trustStore.location=$certificates/servers.pem" \
    "ssl.server.trustStore.location=$WORK/trusted.pem"
tls_base=$(free_ports 4)
for i in 1 2 3; do
    sed -i "/^clientPort\|^admin/d; /^server.$i=/s/\$/;127.0.0.1:${ZK_PORTS[i]};127.0.0.1:$((tls_base + i))/" zoo-[123]/zoo.cfg
done
for name in web stranger; do
    begin $name
    zk $name tls "$certificates/servers.pem" "$certificates/$name.pem" >/dev/null
done

admits_only_web() { # SYSTEM ANSWER
    local i answer=$2
    must "$1 serves" eventually all_serve_again 1 2 3
    for i in 1 2 3; do
        is "$1 $i admits the client" "$answer" web connect $((tls_base + i))
        check "and refuses the stranger" grep -v '^new' <(zk stranger connect $((tls_base + i)))
        answer=again
    done
}

start_zookeepers 1 2 3
admits_only_web ZooKeeper new
is "the client writes" /web web create /web kept
check "the check names the authority whose expiry ZooKeeper ignores" prints 0 'will be refused: certificate has expired' convert from 1 -n
cp "$certificates/clients.pem" trusted.pem
for i in 1 2 3; do
    check "with a renewed one, host $i has no warning" jq -e '.warnings + .refusals == 0' <(convert from $i -n --json)
    convert from $i -n | grep '^ .* = ' >"pactd-$i.conf"
done

start_members() { start_replica "$1" --config "$WORK/pactd-$1.conf"; } # This replaces the function of switch.common.
switch_hosts from 1 2 3
admits_only_web pactd again
is "the client writes again" /web/new web create /web/new added
switch_hosts to 1 2 3
admits_only_web ZooKeeper again
is "the first write is there" kept web get /web
is "and the second" added web get /web/new
stop_zookeepers 1 2 3
finish
