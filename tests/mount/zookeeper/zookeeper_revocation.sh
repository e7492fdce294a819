#!/bin/bash
# Revocation covers every certificate of a client's chain. Each kind of list is obeyed, or refused when it is loaded.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
cd "$certificates" || fail "no directory for certificates"

# issue NAME ISSUER SERIAL [IS-AN-AUTHORITY]: NAME.pem has only the certificate, and NAME.all has the key and the chain too
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" \
        -CA "$2.pem" -CAkey "$2.key" -set_serial "0x$3" -addext "basicConstraints=critical,CA:${4:-FALSE}" \
        -addext subjectAltName=IP:127.0.0.1 2>/dev/null || fail "openssl makes no certificate"
    cat "$1.pem" "$2.chain" >"$1.chain"
    cat "$1.key" "$1.chain" >"$1.all"
}

# list AUTHORITY NUMBER [WORD...]: prints a list. A word is "expired", an extension, or an entry as SERIAL or SERIAL,REASON.
list() {
    local word times=(-crldays 1)
    printf '%s\n' '[scope]' fullname=URI:http://lists.example/1 onlyuser=TRUE '[indirect]' indirectCRL=TRUE \
        '[list]' database=index crlnumber=number '[extensions]' >list.cnf
    printf '%02x\n' "$2" >number
    : >index
    for word in "${@:3}"; do
        case $word in
        expired) times=(-crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z) ;;
        *=*) echo "$word" >>list.cnf ;;
        *) printf 'R\t491231000000Z\t200101000000Z%s\t%s\tunknown\t/CN=%s\n' "${word:2}" "${word:0:2}" "${word:0:2}" >>index ;;
        esac
    done
    openssl ca -config list.cnf -name list -cert "$1.pem" -keyfile "$1.key" -md sha256 -gencrl -crlexts extensions "${times[@]}" \
        2>"$WORK/openssl.log" || fail "openssl makes no list"
}
delta_of() { echo "2.5.29.27=critical,ASN1:INTEGER:$1"; }

# trust FILE... and publish: replace the authorities, and the lists with standard input
trust() { cat "$@" >new && mv new trusted.pem; }
publish() { cat >new && mv new lists.pem; }

# verdict WHAT PATTERN CLIENT
verdict() {
    local got
    zk client tls "$certificates/root.pem" "$certificates/$3" >/dev/null
    got=$(zk client connect "$port")
    check "$1" grep -qiE "$2" <<<"$got" || echo "#   got: $got"
}
served() { verdict "$1" '^(new|again)$' "$2.all"; }
revoked() { verdict "$1" 'revoked' "$2.all"; }
warned() { check "the log warns: $1" eventually grep -q "warn .*the TLS connection is refused: $1" "$WORK/pactd.log"; }

make_authority root
: >root.chain
issue division root 01 TRUE
issue team division 02 TRUE
issue web team 03
issue alice root 04
issue bob root 05
issue server root 06
cat web.key web.pem >web.alone
port=$(free_ports 1)
options=(--zookeeper-tls "$port" --zookeeper-cert "$certificates/server.pem" --zookeeper-cert-key "$certificates/server.key"
    --zookeeper-ca "$certificates/trusted.pem")
trust root.pem division.pem team.pem
list root 1 >empty.crl
publish <empty.crl
start_pactd "${options[@]}" --zookeeper-crl "$certificates/lists.pem"
begin client

echo "# the whole chain"
served "an authority without a list has revoked nothing" web
list root 2 01 | publish
revoked "a revoked authority counts, although the authority below it is trusted" web
verdict "that also holds if the client sends only its own certificate" revoked web.alone
warned 'certificate revoked: the certificate of "CN=division", issued by "CN=authority root"'
served "the root's own clients are served" alice
trust division.pem
revoked "the root's list counts without the root's certificate" web
trust root.pem
revoked "a revoked authority counts if only the client sends it" web
list team 1 03 | publish
revoked "the list of such an authority counts" web
list team 1 04 | publish
served "that list does not revoke the same number of another authority" alice
served "nor does it revoke another number" web
list root 1 04 >alice.crl
trust root.pem alice.crl
revoked "a list beside the authorities counts" alice
trust root.pem

echo "# several lists"
{ list root 2 "$(delta_of 1)" 05 && cat alice.crl; } | publish
revoked "the full list counts beside a delta list" alice
revoked "the delta list counts" bob
served "other clients are served" web
{ list root 2 05 issuingDistributionPoint=critical,@scope && cat alice.crl; } | publish
revoked "a list with a scope counts" bob
revoked "the list without a scope still counts" alice
list root 1 04,certificateHold | tee held.crl | publish
revoked "a hold counts" alice
{ cat held.crl && list root 2 "$(delta_of 1)" 04,removeFromCRL; } | publish
served "a delta list ends the hold" alice
{ cat held.crl && list root 2; } | publish
served "a later list ends the hold" alice

echo "# reasons"
list root 1 expired | tee expired.crl | publish
verdict "an expired list refuses the clients below its authority" expired web.all
warned 'CRL has expired: the certificate of "CN=division"'
{ cat expired.crl && list root 2; } | publish
served "an expired list that was replaced does not" web
mkdir forged && (cd forged && cp ../root.{pem,key,chain} . && issue team root 02 TRUE && list team 1) | publish
verdict "a list with a wrong signature refuses the clients of its authority" '^broken' web.all
warned 'CRL signature failure'
zk client tls "$certificates/alice.pem" >/dev/null && zk client connect "$port" >/dev/null
check "the log tells of a client that distrusts the replica" \
    eventually grep -q 'warn .*the client has given up: .*unknown ca' "$WORK/pactd.log"
zk client tls >/dev/null && zk client connect "$port" >/dev/null
warned 'the client does not speak TLS'
stop_pactd

echo "# lists that cannot be obeyed"
# unusable WORDS: of the lists on standard input
unusable() {
    publish
    pactd_refuses "lists.pem: $1" "${options[@]}" --zookeeper-crl "$certificates/lists.pem"
}
second="line $(($(wc -l <empty.crl) + 1))"
unusable 'line 1: a delta list needs the full list' < <(list root 2 "$(delta_of 1)")
unusable "$second: a delta list needs the full list" < <(cat empty.crl && list root 3 "$(delta_of 2)")
unusable 'line 1: an indirect list' < <(list root 1 issuingDistributionPoint=critical,@indirect)
unusable 'line 1: the list has an unknown critical extension' < <(list root 1 2.999.1=critical,ASN1:NULL)
{ cat empty.crl && openssl crl -in alice.crl -outform DER; } | publish
pactd_refuses 'neither text nor' "${options[@]}" --zookeeper-crl "$certificates/lists.pem"
unusable "$second: neither text nor" < <(cat empty.crl && sed 's/^/  /' alice.crl)
unusable "$second: the block has no proper end" < <(cat empty.crl && head -n 3 alice.crl)
unusable "$second: not a list" < <(cat empty.crl && openssl crl2pkcs7 -in alice.crl)
unusable 'not a list' <root.pem
make_authority root
trust root.pem
unusable 'line 1: the list is not signed by the key' <empty.crl
finish
