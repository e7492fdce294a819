#!/bin/bash
# While a host's only replica is down, a stranger runs at its address. The host keeps its cache file, and pactctl keeps its key.
# A replica of the host's own cluster can still end that key, and the cache file with it.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
unset PACTFS_KEY PACTFS_SERVERS
CACHE=$WORK/cache/file A=$WORK/a

for name in ours theirs next; do "$PACT_BIN/pactctl" keygen "$WORK/$name" >/dev/null; done
KEYS=$WORK/ours
start_ours() { start_pactd --key "$WORK/ours/replica.key"; }
mount_app() { KEYS='' start_mount "$A" -o "key=$WORK/app.key,keep=/app,cache=$CACHE,consistency=open,op_timeout=60s"; }
# The mount gives up a sync only after it has asked all members, and has drawn its conclusion.
asks_members() { not sync "$A"; }

start_ours
eventually ctl create -p /app/config precious || fail "the replica does not lead"
ctl grant --key-out "$WORK/app.key" app /app r >/dev/null
mount_app
eventually grep -q precious "$CACHE" || fail "there is no cache file"
stop_pactd

echo "# the cache file"
DATA=$WORK/theirs/data start_pactd --key "$WORK/theirs/replica.key"
check "the stranger refuses the mount" eventually grep 'turned away' "$WORK/pactd.log"
check "the mount finds no leader" asks_members
check "another cluster leaves the file" grep -q precious "$CACHE"
check "a fresh open fails, because that cluster may be a restored one" not cat "$A/app/config"
stop_mount "$A"
mount_app
check "a mount starts from the file beside that cluster" test -e "$A/app/config"
check "  and finds no leader" asks_members
check "  and the file stays" grep -q precious "$CACHE"
stop_pactd
start_pactd --key "$WORK/next/replica.key"
check "the own cluster with another replica.key removes the file" eventually test ! -e "$CACHE"
stop_mount "$A"
stop_pactd

start_ours
mount_app
eventually grep -q precious "$CACHE" || fail "there is no second cache file"
stop_mount "$A"
ctl revoke app >/dev/null
stop_pactd
mount_app
start_ours
check "a key that was revoked while the host was down loses its file" eventually test ! -e "$CACHE"
stop_mount "$A"
stop_pactd

echo "# pactctl and a replica without a key"
DATA=$WORK/keyless start_pactd
KEYS='' eventually ctl health || fail "the stranger does not lead"
here() { "$PACT_BIN/pactctl" --config-dir "$WORK/etc" "$@"; }
configure() { rm -rf "${WORK:?}/etc" && install -Dm 600 "$WORK/ours/mount.key" "$WORK/etc/mount.key" && echo "$2" >"$WORK/etc/$1"; }
keeps_key() { not here "$@" health && grep 'key does not match' <(here "$@" create /password secret 2>&1); }
replica=$'id = 1\n'"ensemble = 1=127.0.0.1:7281:$PORT"
configure servers "$SERVERS"
check "the key stays if the file servers names the replica" keeps_key
check "  also if an option names that file" keeps_key -s "file:$WORK/etc/servers"
check "a replica that -s names is reached" here -s "$SERVERS" create /named
PACTFS_SERVERS=$SERVERS check "so is one that the variable names" here ls /named
configure mount "PACTFS_SERVERS=$SERVERS"
check "the key stays if the file mount names the replica" keeps_key
configure pactd.conf "$replica"$'\nkey = /etc/pactfs/replica.key'
check "the key stays if the host's own replica has a key" keeps_key
configure pactd.conf "$replica"
check "the host's own replica without a key is reached" here ls /named
echo "PACTFS_SERVERS=$SERVERS" >"$WORK/etc/mount"
check "  also if the file mount names that replica" here ls /named
check "the stranger has got no password" not here get /password
stop_pactd
finish
