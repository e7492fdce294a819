#!/bin/bash
# A replica goes on serving while the file system of its certificates and of its key hangs. That file system is a mount
# whose worker is stopped.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

install_certificate() { cat "$certificates/$1.pem" >"$files/replica.pem"; }
serves_second() { zk alice connect "$secure" && [[ $(zk alice server) == second* ]]; }

files=$WORK/files
DATA=$WORK/files-data start_embedded "$files"
worker=$(worker_of "$(mount_pid "$files")")
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null || fail "keygen"
cp -p "$KEYS/replica.key" "$files/"
make_authority ours
make_certificate ours first /CN=first
make_certificate ours second /CN=second
install_certificate first
secure=$(free_ports 1)
start_pactd --key "$files/replica.key" --zookeeper-tls "$secure" --zookeeper-cert "$files/replica.pem" \
    --zookeeper-cert-key "$files/replica.pem"
check "the replica takes writes" eventually ctl create -p /before x
begin alice
zk alice tls "$certificates/ours.pem" >/dev/null

echo "# the files change, and then their file system hangs"
install_certificate second
touch "$files/replica.key"
freeze "$worker"
eventually grep -q "^State:.T" "/proc/$worker/status" || fail "the worker does not stop"
is "a client connects" new alice connect "$secure"
is "to the old certificate" "first TLSv1.3" alice server
check "the replica takes writes" eventually ctl create -p /during x
check "and logs the cause" eventually grep -q 'reading the certificate files takes too long' "$WORK/pactd.log"

echo "# the file system answers again"
kill -CONT "$worker"
check "the new certificate is used" eventually serves_second
stop_pactd
stop_mount "$files"
finish
