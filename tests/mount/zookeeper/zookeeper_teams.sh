#!/bin/bash
# ZooKeeper clients of several teams share one port. The certificate or the port's option selects each client's
# principal. A client may do only what both the principal's grants and the ACLs allow.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null

make_authority ours
make_certificate ours replica /CN=replica
make_certificate ours web '/O=Example, Inc./CN=web'
make_certificate ours unknown '/O=a\,CN=web/CN=unknown'
plain=$(free_ports 2) secure=$((plain + 1))
start_ensemble 1 --zookeeper "$plain" --zookeeper-tls "$secure" --zookeeper-cert "$certificates/replica.pem" \
    --zookeeper-cert-key "$certificates/replica.key" --zookeeper-ca "$certificates/ours.pem" --zookeeper-as guests
start_mount "$WORK/mnt"
mkdir -m 777 "$WORK/mnt/web" "$WORK/mnt/public"
echo for all >"$WORK/mnt/public/news"
for name in web unknown guest; do
    begin $name
done
for name in web unknown; do
    zk $name tls "$certificates/ours.pem" "$certificates/$name.pem" >/dev/null
done

echo "# for whom nobody has made a principal"
is "a client is sent away" "broken: closed" guest connect "$plain"
check "the log says why" grep -q 'a client of ZooKeeper: there is no principal' "$WORK/replica-1.log"

echo "# a team"
ctl grant --key-out "$WORK/web.key" web /web rw || fail "no grant"
ctl grant --key-out "$WORK/guests.key" guests /public r || fail "no grant"
is "is known by its certificate" new web connect "$secure"
is "and has its directory" /web/one web create /web/one mine
is "to read as well" mine web get /web/one
is "but no other" "error -102" web get /public/news
is "nor the names above" "error -102" web ls /
is "also where a list lets everybody in" "error -102" web create /more x

echo "# who is known by the port alone"
is "acts for the port's principal" new guest connect "$plain"
is "and may read" "for all\\n" guest get /public/news
is "but not write" "error -102" guest create /public/more x
is "nor see what a team has" "error -102" guest get /web/one
is "or has not" "error -102" guest get /web/none
is "but what is missing in its own" "error -101" guest get /public/none
is "another certificate" new unknown connect "$secure"
is "is no more" "error -102" unknown get /web/one
is "whatever its other parts say" "for all\\n" unknown get /public/news

echo "# what changes"
is "a watch" "for all\\n" guest get /public/news watch
check "a grant more" ctl grant guests /web r
is "counts at once" mine guest get /web/one
zk web drop >/dev/null
zk web tls >/dev/null
is "a session is not taken along to another principal" expired web connect "$plain"
check "who is revoked" ctl revoke guests
is "is out" closed guest closed
is "and stays there" "broken: closed" guest connect "$plain"
finish
