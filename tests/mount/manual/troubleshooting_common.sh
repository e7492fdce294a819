#!/bin/bash
# Makes the mistakes of "Common errors" in docs/troubleshooting.md. Each must give the message of its row, and the remedy must help.
# The test has a network of its own, so that it can use the page's ports.
# shellcheck disable=SC2016 # One mistake is a variable within single quotes.
[[ ${PACT_OWN_NETWORK:-} ]] || PACT_OWN_NETWORK=1 exec unshare --net bash "$0" "$@"
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
"$(dirname "$0")/../support/loopback_up" || fail "there is no loopback network"
cd "$WORK" || fail "no directory"
unset PACTFS_SERVERS PACTFS_KEY
m=$WORK/m

on() { "$PACT_BIN/pactctl" --config-dir "$@"; } # HOST ARGUMENT...
start() { # ID HOST
    "$PACT_BIN/pactd" --config "$2/pactd.conf" 2>>"replica-$1.log" &
    REPLICA_PIDS[$1]=$!
}
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
has_followers() { (($(on a status | grep -c follower) == 2)); }

gives() { # QUOTE COMMAND...
    echo "$1" >>provoked
    prints_quote "$@"
}

on a init 127.0.0.1 >/dev/null || fail "init fails"
start 1 a
eventually on a health || fail "the replica does not start"
SERVERS=127.0.0.1:7181 KEYS=$WORK/a
start_mount "$m"
mkdir second "$m/web"

echo "# ports"
# pactctl tries for ten seconds, so these two run beside the other mistakes.
on a -s 127.0.0.1:7182 ls / 2>closed-port &
closed=$!
on a -s 127.0.0.1:7281 ls / 2>peer-port &
peer=$!
gives 'no replica can be reached' "$PACT_BIN/pactfs" -o op_timeout=1s 127.0.0.1:7182 second

echo "# keys"
mkdir keyless
on keyless keygen foreign >/dev/null
gives 'a key is needed' on keyless -s "$SERVERS" ls /
gives 'a key is needed' "$PACT_BIN/pactfs" "$SERVERS" second
gives 'the key does not match, or was revoked' on keyless -s "$SERVERS" -k foreign/mount.key ls /
gives 'the key does not match, or was revoked' "$PACT_BIN/pactfs" -o key=foreign/mount.key "$SERVERS" second
check "the right key helps" on keyless -s "$SERVERS" -k a/mount.key ls /

echo "# paths and names"
gives 'is a mount point, but the paths of pactctl begin at the root' on a ls "$m/web"
check "the tree's path helps" on a ls /web
gives 'pactfs is not mounted there' "$PACT_BIN/pactfs-queue-lock" /web true
check "the mount's path helps" "$PACT_BIN/pactfs-queue-lock" "$m/web" true
gives 'no such znode' on a set /app/config x
check "create -p helps" on a create -p /app/config x
gives 'Invalid argument' mkdir "$m/"'{owner=$$}job'
check "double quotes help" mkdir "$m/{owner=$$}job"
chmod o+x "$WORK"
gives 'Permission denied' as_nobody mkdir "$m/mine"
install -d -o 65534 "$m/mine"
check "the user's own directory helps" as_nobody mkdir "$m/mine/job"
rmdir "$m/job"

echo "# processes"
gives 'is in use by another process' "$PACT_BIN/pactd" --config a/pactd.conf
kill_hard "$(mount_pid "$m")"
eventually not ls "$m"
gives 'Transport endpoint is not connected' ls "$m"
start_mount "$m"
check "a new mount helps" test -d "$m/web"
wait $closed $peer
gives 'no replica can be reached' cat closed-port
gives 'accepts connections, but is another service or hangs' cat peer-port

echo "# a cluster"
on a invite --once --replica >invitation
on b join --address 127.0.0.2 - <invitation >/dev/null || fail "the second host cannot join"
gives 'the invitation was used, has expired or was withdrawn' on c join --address 127.0.0.3 - < <(cat invitation)
check "a new invitation helps" on c join --address 127.0.0.3 - < <(on a invite --once --replica)
start 2 b
start 3 c
eventually has_followers || fail "the cluster does not grow"

echo "# stopped replicas"
stop_replica 2
stop_replica 3
eventually output_has_quote 'NO QUORUM' on a status
gives 'NO QUORUM' on a status
gives 'there is no leader: …' on a ls /
gives 'Read-only file system' mkdir "$m/later"
start 2 b
check "a second replica helps" eventually mkdir -p "$m/later"

check "each message of the table was provoked" \
    diff <(sed -n '/^## Common errors/,/^## /p' "$QUOTED_IN/docs/troubleshooting.md" | quotes_in | sort) <(sort -u provoked)
finish
