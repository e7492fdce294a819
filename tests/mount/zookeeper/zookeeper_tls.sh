#!/bin/bash
# Over TLS, a ZooKeeper client's certificate identifies the client. The replica's own certificate can be renewed while
# the replica runs.
# Label: default unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"

# refused WHAT PATTERN NAME COMMAND WORD...: the client's error matches PATTERN
refused() {
    local what=$1 pattern=$2 got
    shift 2
    got=$(zk "$@")
    check "$what" grep -qiE "^broken: .*($pattern)" <<<"$got" || echo "#   got: $got"
}

# renew FILE: replaces the replica's certificate and key, which the port reads at the next connection
renew() {
    cp "$certificates/$1.key" "$certificates/replica.key"
    cp "$certificates/$1.pem" "$certificates/replica.pem"
}

# revoke FILE...: writes the list of our authority, with these certificates on it
revoke() {
    local name ca=(openssl ca -config ca.cnf -name ours -cert ours.pem -keyfile ours.key -md sha256)
    (
        cd "$certificates" && printf '[ours]\ndatabase = index\n' >ca.cnf && : >index || exit
        for name; do
            "${ca[@]}" -revoke "$name.pem" || exit
        done
        "${ca[@]}" -gencrl -crldays 1 -out revoked.pem
    ) 2>/dev/null || fail "openssl makes no revocation list"
}

make_authority ours
revoke
make_authority strange
make_certificate ours first /CN=first
make_certificate ours second /CN=second
make_certificate ours alice '/O=Example, Inc./CN=alice'
make_certificate ours bob /O=Example/CN=bob
make_certificate strange mallory /O=Example/CN=bob
renew first
plain=$(free_ports 2) secure=$((plain + 1))
tls=(--zookeeper-cert "$certificates/replica.pem" --zookeeper-cert-key "$certificates/replica.key")
start_pactd --log-level debug --zookeeper "$plain" --zookeeper-tls "$secure" "${tls[@]}" --zookeeper-ca "$certificates/ours.pem" \
    --zookeeper-crl "$certificates/revoked.pem"
for name in alice bob mallory nobody plain; do
    begin $name
done
for name in alice mallory; do
    zk $name tls "$certificates/ours.pem" "$certificates/$name.pem" >/dev/null
done
zk bob tls "$certificates/ours.pem" "$certificates/bob.pem" TLSv1_2 >/dev/null
zk nobody tls "$certificates/ours.pem" >/dev/null

# This client sends nothing, and measures how long the port keeps its connection.
python3 -c "
import socket, time
client = socket.create_connection(('127.0.0.1', $secure), 60)
began = time.monotonic()
client.recv(1)
print(round(time.monotonic() - began))" >"$WORK/silent" &
silent=$!

echo "# a subject that is too long"
make_certificate ours wordy "$(printf '/OU=%060d' {1..40})"
begin wordy
zk wordy tls "$certificates/ours.pem" "$certificates/wordy.pem" >/dev/null
refused "the client is refused" . wordy connect "$secure"
logs_quote "$WORK/pactd.log" 'subject exceeds'

echo "# clients with a certificate"
is "one connects" new alice connect "$secure"
is "to the replica that the certificate names" "first TLSv1.3" alice server
is "another speaks the older version" new bob connect "$secure"
is "which goes, too" "first TLSv1.2" bob server
is "and one without any comes by the other port" new plain connect "$plain"
is "a znode" /shared alice create /shared one
is "is watched" one bob get /shared watch
is "and changed" 1 plain set /shared two
is "which is told" "changed /shared" bob event
is "a large one" /large alice create /large "$(head -c 100000 /dev/zero | tr '\0' x)"
is "more than fits into any buffer, asked for at once" 50000000 alice read_ahead /large 500
is "by both versions" 50000000 bob read_ahead /large 500

echo "# who they are"
is "a list names the owner of a certificate" "done" alice restrict /shared x509 'CN=alice,O=Example\, Inc.'
is "who may read" two alice get /shared
is "while others may not" "error -102" bob get /shared
is "nor those without one" "error -102" plain get /shared
is "the list of who makes it" /own bob create /own mine
is "can be the client's own" "done" bob restrict /own auth ''
is "which is its certificate's" mine bob get /own
is "and nobody else's" "error -102" alice get /own
is "it may say so" "done" bob auth x509
is "it goes on over another connection" again bob connect "$secure"
is "as the same" mine bob get /own
zk bob tls >/dev/null
is "but not over one without TLS" again bob connect "$plain"
is "where it is nobody" "error -102" bob get /own
is "and cannot say otherwise" "error -115" bob auth x509
zk bob tls "$certificates/ours.pem" "$certificates/bob.pem" TLSv1_2 >/dev/null
is "until it shows its certificate" again bob connect "$secure"
is "once more" mine bob get /own

echo "# who is refused"
refused "without a certificate" 'certificate.required|handshake.failure' nobody connect "$secure"
refused "with one that a stranger has signed" 'unknown.ca' mallory connect "$secure"
refused "who does not speak TLS" 'closed|reset' plain connect "$secure"
refused "who speaks it to the other port" 'ssl|eof|reset|closed' alice connect "$plain"
check "the log says why" grep -q 'warn .*is refused: .*did not return a certificate' "$WORK/pactd.log"
is "the others have not noticed" mine bob get /own

echo "# renewal"
renew second
is "a client that comes later" again alice connect "$secure"
is "sees the new certificate" "second TLSv1.3" alice server
is "one that is there stays" mine bob get /own
echo broken >"$certificates/replica.pem"
is "a file that cannot be used" again alice connect "$secure"
is "changes nothing" "second TLSv1.3" alice server
check "but is told" grep -q "warn .*replica.pem: no certificate .*stay as they were" "$WORK/pactd.log"
is "once" again alice connect "$secure"
check "for each change" test "$(grep -c 'stay as they were' "$WORK/pactd.log")" == 1
renew first
is "until it can be used" again alice connect "$secure"
is "again" "first TLSv1.3" alice server
cp "$certificates/strange.pem" "$certificates/replica.pem"
is "an ECDSA certificate beside the old RSA key is not used" again alice connect "$secure"
is "the old pair is still served" "first TLSv1.3" alice server
check "the log names the key that does not fit" grep -q "warn .*replica.key: not the certificate's key" "$WORK/pactd.log"
renew first

echo "# revocation"
revoke bob
refused "a revoked certificate is refused" 'revoked' bob connect "$secure"
is "another certificate of that authority is accepted" again alice connect "$secure"
echo broken >"$certificates/revoked.pem"
refused "a broken list does not undo the revocation" 'revoked' bob connect "$secure"
is "the client closes its session" closed alice close

wait $silent
check "who says nothing is cut off after ten seconds: $(<"$WORK/silent")" grep -qxE '9|[1-5][0-9]' "$WORK/silent"
stop_pactd

echo "# without an authority"
start_pactd --zookeeper-tls "$secure" "${tls[@]}"
is "clients need no certificate" new nobody connect "$secure"
is "and the port is the only one" /open nobody create /open
stop_pactd
finish
