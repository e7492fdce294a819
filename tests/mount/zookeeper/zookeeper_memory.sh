#!/bin/bash
# The buffers of all ZooKeeper connections together are bounded. Greedy clients are disconnected, and the others are served.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
[[ ! ${PACT_SANITIZED:-} ]] || skip "a sanitizer cannot run under a limit of memory"

crowd() { PYTHONDONTWRITEBYTECODE=1 python3 "$here/zookeeper_memory.py" "$@"; }
logged() { check "the log says: $1" eventually grep -q "warn .*closing the connection, because $1" "$WORK/pactd.log"; }

make_authority authority
make_certificate authority server /CN=server
plain=$(free_ports 2) secure=$((plain + 1))
ulimit -S -d $((384 * 1024))
start_pactd --zookeeper "$plain" --zookeeper-tls "$secure" --zookeeper-cert "$certificates/server.pem" \
    --zookeeper-cert-key "$certificates/server.key"
ulimit -S -d hard
crowd fill "$plain" || fail "the values are not stored"

check "reads between writes are bounded" crowd replies_between_writes "$plain"
check "writes go on beside clients that read no events" crowd unread_events "$plain"
logged "all connections together exceed 50331648 bytes"
# A client that the machine holds up for two seconds is taken for a slow one.
timed check "a crowd that reads and sends at once is served" crowd diligent_crowd "$plain"
timed check "a large value is read beside clients that read nothing" crowd unread_replies "$plain"
logged "the client holds [0-9]* bytes of buffers and is too slow"
timed check "a large value is written beside clients that finish no request" crowd partial_requests "$plain"
{ printf 'connect\t%s\n' "$plain" && seq -f $'watch\t/%04000g' 30000; } | python3 "$here/zookeeper_client.py" 2>/dev/null | grep -q error
logs_quote "$WORK/pactd.log" 'refused a watch'
if [[ ${PACT_SOAK:-} ]]; then
    for name in diligent_crowd unread_replies; do
        timed check "the same holds with TLS: $name" crowd $name "$secure" "$certificates/authority.pem"
    done
fi
stop_pactd
finish
