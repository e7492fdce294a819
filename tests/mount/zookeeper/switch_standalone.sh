#!/bin/bash
# Debian's standalone ZooKeeper, with TLS, SASL and quotas, switches to pactd, back, and there again. Clients keep their sessions, and
# see the same znodes. What a mount has written goes back without becoming more public.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
installed java || skip
[[ -e ${ZK_CLASSPATH%%:*} ]] || skip "libzookeeper-java is not installed"
export PATIENCE=180

make_authority ca
make_certificate ca server /CN=server
make_certificate ca web /CN=web
echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret"; };' | install -m 600 /dev/stdin "$WORK/jaas"
tls_port=$(free_ports 1) m=$WORK/m quota=/zookeeper/quota/limited
configure_hosts 1 maxSessionTimeout=300000 enforceQuota=true snapshot.compression.method=gz \
    "secureClientPort=$tls_port" secureClientPortAddress=127.0.0.1 serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
    "ssl.keyStore.location=$certificates/server.pem" "ssl.trustStore.location=$certificates/ca.pem" \
    authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
ZK_JAVA_OPTIONS+=("-Djava.security.auth.login.config=$WORK/jaas")
ZK_CLASSPATH+=$(printf ':%s' /usr/share/java/netty-{handler,common,buffer,codec,resolver,transport*}.jar)
chmod 600 "$certificates/server.pem"

connect_all() { # ANSWER
    eventually all_serve 1 || fail "nobody serves"
    eventually bash -c ": <>/dev/tcp/127.0.0.1/$tls_port"
    is "the client with SASL connects" "$1" kafka connect "${ZK_PORTS[1]}"
    zk kafka sasl kafka secret >/dev/null
    is "the client with a certificate connects" "$1" web connect "$tls_port"
}
stats() {
    local path field
    for path in / /queue /kafka /kafka/broker /grüße; do
        for field in czxid mzxid pzxid ctime mtime version cversion aversion owner length children; do
            echo "$path $field $(zk kafka stat $path $field)"
        done
    done
}
switch_and_compare() { # WAY
    echo "# $1-zookeeper"
    stats >"$WORK/stats"
    switch_hosts "$1" 1
    connect_all again
    check "the stats are the same" diff "$WORK/stats" <(stats)
    is "an ACL for SASL admits its client" k kafka get /kafka
    is "an ACL for a certificate admits its client" w web get /web
    is "and no other" 'error -102' kafka get /web
    is "the counter goes on" "/queue/000000000$((number++))" kafka create /queue/ '' sequential
    is "the quota holds" 'error -125' kafka create /limited/second
}

start_zookeepers 1
for name in kafka web idle; do begin $name; done
zk web tls "$certificates/ca.pem" "$certificates/web.pem" >/dev/null
connect_all new
{
    for path in /queue /queue/first /grüße /limited /limited/first $quota /tree /tree/leaf; do zk kafka create "$path"; done
    zk kafka delete /queue/first && number=1
    zk kafka create $quota/zookeeper_limits 'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2'
    zk kafka create $quota/zookeeper_stats count=0,bytes=0
    zk kafka create /kafka k && zk kafka create /kafka/broker 1 ephemeral && zk kafka restrict /kafka sasl kafka
    zk web create /web w && zk web restrict /web x509 CN=web
    zk idle connect "${ZK_PORTS[1]}" && zk idle get /tree/leaf
    zk kafka set /tree 1 && zk kafka create /sibling # Together these two look like a rename of /tree.
} >"$WORK/answers"
check "ZooKeeper takes the znodes" not grep error "$WORK/answers"
is "the last transaction is a failed one, which has no digest" 'error -110' kafka create /queue
check "-n confirms the digest of the running ZooKeeper" prints 0 'digest: matches' convert from 1 -n
check "and finds the options of its command line" prints 0 "zookeeper-sasl = $WORK/jaas" convert from 1 -n
mapfile -t PACTD_OPTIONS < <(convert from 1 -n | sed -n 's/^    \(zookeeper-.*\) = /--\1=/p')

switch_and_compare from
stop_members 1 && start_members 1 && connect_all again
is "an idle client returns after a restart" again idle connect "${ZK_PORTS[1]}"
zk idle watch_again data /tree/leaf >/dev/null
is "without a false event" none idle events_so_far
zk idle drop >/dev/null
start_mount "$m"
mv "$m/tree/leaf" "$m/tree/old" && mv "$m/sibling" "$m/tree/leaf"
stop_members 1 && start_members 1 && connect_all again
zk idle connect "${ZK_PORTS[1]}" >/dev/null && zk idle watch_again data /tree/leaf >/dev/null
is "but a rename before a restart raises its event" 'changed /tree/leaf' idle events_so_far

mkdir -m 700 "$m/closed"
for file in public closed/file kafka/file '{ttl=1h}brief'; do printf text >"$m/$file"; done
ln "$m/public" "$m/link" && ln -s public "$m/symlink" && head -c 2M /dev/zero >"$m/large"
for text in '/large: ZooKeeper and its clients need' extendedTypesEnabled '/link: the hard link' '/symlink: the symlink'; do
    check "-n names: $text" prints 1 "$text" convert to 1 -n
done
rm "$m"/{large,brief}
stop_mount "$m"
switch_and_compare to
is "a hard link is a copy" text web get /link
is "a symlink has its target" public web get /symlink
is "a mount's file stays read-only" 'error -102' web set /public other
is "a file in a closed directory stays closed" 'error -102' web get /closed/file
is "so does a file below an ACL" 'error -102' web get /kafka/file
is "except to the readers of that ACL" text kafka get /kafka/file

switch_and_compare from
stop_members 1
start_zookeepers 1
check "the fenced ZooKeeper exits" eventually has_exited "${ZK_PIDS[1]}"
finish
