#!/bin/bash
# ZooKeeper clients authenticate by SASL with DIGEST-MD5. zookeeper_kerberos.sh tests Kerberos and Java's client.
# Label: default
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

logged() { check "the log says: $1" grep -q "warn .*ZooKeeper client .*$1" "$WORK/replica-1.log"; }
# restart OPTION...
restart() {
    stop_replica 1
    start_replica 1 --zookeeper "$port" "$@"
    eventually leader >/dev/null || fail "the replica does not start"
}
# jaas_refused WORDS TEXT
jaas_refused() {
    printf '%s' "$2" >"$WORK/bad.jaas"
    pactd_refuses "$1" --zookeeper-sasl "$WORK/bad.jaas"
}

cat >"$WORK/jaas" <<'EOF'
// Other sections are ignored.
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_quorum="secret" other="${unused}"; };
Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required /* user_comment="secret" */
    user_super="root" user_admin=plain user_operator="a${/}${{b}}${c"
    user_web="a \"b\"; // c\\"
    "user_bob@example.com"='b\157b';
};
EOF
web_password="a \"b\"; // c\\"

echo "# options"
jaas_refused 'no section "Server"' 'Client { Module required; };'
jaas_refused 'line 2: expected a value' $'Server {\nModule required user_a="b;\n};'
jaas_refused "line 1: expected ';'" 'Server { Module required user_a=b; }'
# shellcheck disable=SC2016  # These references are Java's.
for option in 'user_a="${password}"' 'user_a="x\44{password}y"' 'keyTab="${user.home}/keytab"' 'principal="zookeeper/${host}"'; do
    jaas_refused 'line 2: ${...} refers to a property of Java' $'Server {\nModule required '"$option; };"
done
jaas_refused 'line 2: the file has a second section' $'Server { Module required user_a=b; };\nServer { Module required user_c=d; };'
jaas_refused 'line 1: expected a flag' 'Server { Module needed user_a=b; };'
jaas_refused 'line 1: the module has a keyTab, but useKeyTab' 'Server { Module required useKeyTab=false keyTab="/a"; };'
jaas_refused 'line 1: a second module has a keyTab' 'Server { Module required keyTab="/a"; Module required keyTab="/b"; };'
printf 'Server { Module required user_a=b; };\0 more' >"$WORK/bad.jaas"
pactd_refuses 'has a NUL byte' --zookeeper-sasl "$WORK/bad.jaas"
jaas_refused 'has neither' 'Server { Module required; };'
jaas_refused '/missing: No such file' 'Server { Module required keyTab="/missing"; };'
pactd_refuses 'not a regular file' --zookeeper-sasl "$WORK"
pactd_refuses 'not a usable keytab' --zookeeper-keytab "$WORK/jaas"
pactd_refuses 'needs --zookeeper-sasl' --zookeeper-require-auth
pactd_refuses 'not "host", "realm"' --zookeeper-sasl "$WORK/jaas" --zookeeper-sasl-remove user

digest_line() { echo "$1:$(printf %s "$1:secret" | openssl sha1 -binary | base64)"; }
printf '\xef\xbb\xbf%s \r\n\r\n# a comment\r\n%s' "$(digest_line first)" "$(digest_line second)" >"$WORK/supers"
digest_line third >"$WORK/more-supers"
pactd_refuses 'line 2: not USER:HASH, where' --zookeeper-super <(digest_line first && echo second:secret)
pactd_refuses 'line 1: write only the USER:HASH that follows' --zookeeper-super <(echo "first:secret->$(digest_line first)")
pactd_refuses 'line 1: write only USER:HASH' --zookeeper-super <(echo "superDigest=$(digest_line first)")
pactd_refuses 'has no line' --zookeeper-super /dev/null

KEYS=$WORK/keys port=$(free_ports 1)
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 --zookeeper "$port"
for name in web bob other; do
    begin $name
    is "$name connects" new $name connect "$port"
done

echo "# without SASL"
is "a client is told at once" "error -115" web sasl web "$web_password"
logged "neither --zookeeper-sasl nor"

echo "# users and ACLs"
restart --zookeeper-sasl "$WORK/jaas" --zookeeper-sasl-super admin --zookeeper-sasl-super operator \
    --zookeeper-super "$WORK/supers" --zookeeper-super "$WORK/more-supers"
for name in web bob other; do
    zk $name connect "$port" >/dev/null
done
is "a password with escapes is accepted" "done" web sasl web "$web_password"
is "the client has its name as an id" "ip:127.0.0.1 sasl:web" web ids
is "a client asks to act as another" "done" bob sasl bob@example.com bob web
is "that client gets only its own name" "ip:127.0.0.1 sasl:bob@example.com" bob ids
is "a znode is created" /private web create /private secret
is "the scheme auth stands for the SASL name" "done" web restrict /private auth ''
is "the owner reads" secret web get /private
is "another user may not read" "error -102" bob get /private
is "a client without SASL may not read" "error -102" other get /private
is "the scheme sasl names a user" "done" web restrict /private sasl bob@example.com
is "the named user reads" secret bob get /private
is "a second exchange is refused" "error -115" web sasl admin plain
# shellcheck disable=SC2016  # That is the password.
for credentials in 'admin plain' 'super root' 'operator a/${{b}}${c'; do
    zk other connect "$port" >/dev/null
    is "a superuser authenticates ($credentials)" "done" other sasl "${credentials% *}" "${credentials#* }"
    is "that superuser reads" secret other get /private
done
for name in first second third; do
    zk other connect "$port" >/dev/null
    zk other auth digest "$name:secret" >/dev/null
    is "the $name superuser with a digest reads" secret other get /private
done
zk other connect "$port" >/dev/null
zk other auth digest first:wrong >/dev/null
is "a superuser's name is not enough" "error -102" other get /private
for credentials in 'web wrong' 'nobody secret' 'quorum secret' 'comment secret'; do
    zk other connect "$port" >/dev/null
    is "wrong credentials are refused ($credentials)" "error -115" other sasl "${credentials% *}" "${credentials#* }"
    is "the connection is closed ($credentials)" closed other closed
done
logged "SASL authentication failed: .*authentication failure.*user:web"
logged "SASL authentication failed: .*user not found.*user:nobody"
zk other connect "$port" >/dev/null
is "a Kerberos token is refused without a keytab" "error -115" other sasl_token ticket
for _ in {1..10}; do
    zk other connect "$port" >/dev/null
    zk other sasl_and_leave >/dev/null
done
is "abandoned exchanges do not disturb the next" again bob connect "$port"
is "a new connection has no SASL id" "error -102" bob get /private
is "the client authenticates again" "done" bob sasl bob@example.com bob
is "the client reads again" secret bob get /private

echo "# required authentication"
restart --zookeeper-sasl "$WORK/jaas" --zookeeper-require-auth
is "a client connects" again other connect "$port"
is "addAuth is allowed" "done" other auth digest user:password
is "a write without SASL is refused" "error -124" other create /anonymous
is "the connection is closed" closed other closed
logged "has not authenticated by SASL"
zk web connect "$port" >/dev/null
is "a user authenticates" "done" web sasl web "$web_password"
is "the refused write was not done" "error -101" web exists /anonymous

echo "# principals"
restart --zookeeper-sasl "$WORK/jaas" --zookeeper-as guests
start_mount "$WORK/mnt"
mkdir -m 777 "$WORK/mnt/web" "$WORK/mnt/public"
stop_mount "$WORK/mnt"
ctl grant --key-out "$WORK/web.key" web /web rw || fail "no grant is made"
ctl grant --key-out "$WORK/guests.key" guests /public r || fail "no grant is made"
begin member
is "a new client connects" new member connect "$port"
is "before SASL the client is a guest" "error -102" member create /web/lock
is "the client authenticates as a principal" "done" member sasl web "$web_password"
is "the principal's grant applies" /web/lock member create /web/lock held ephemeral
is "the grant of guests no longer applies" "error -102" member ls /public
restart --zookeeper-sasl "$WORK/jaas" --zookeeper-as guests
is "the session continues after a restart" again member connect "$port"
is "the principal must be proved again" "error -124" member get /web/lock
zk member connect "$port" >/dev/null
is "another user cannot have the session" "error -115" member sasl bob@example.com bob
zk member connect "$port" >/dev/null
is "the same user can have the session" "done" member sasl web "$web_password"
is "the session still has its ephemeral" held member get /web/lock
begin visitor
zk visitor connect "$port" >/dev/null
is "a user without a principal authenticates" "done" visitor sasl bob@example.com bob
is "that user stays a guest" "error -102" visitor get /web/lock
is "an exchange is unfinished when the replica stops" again visitor connect "$port"
zk visitor sasl_token >/dev/null
stop_ensemble
finish
