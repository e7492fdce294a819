#!/bin/bash
# A replica without a leader serves reads to the ZooKeeper clients that accept read-only mode, with their usual permissions.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"

# shellcheck disable=SC2317  # called by eventually
mode_is() { [[ $(exec 3<>"/dev/tcp/127.0.0.1/$base" && echo isro >&3 && cat <&3) == "$1" ]]; }
start_on() { start_replica "$1" --zookeeper $((base + $1 - 1)) --zookeeper-as team; }

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_served
start_mount "$WORK/mnt"
mkdir -m 777 "$WORK/mnt/team" "$WORK/mnt/others"
stop_mount "$WORK/mnt"
ctl grant team /team rw --key-out "$WORK/team.key" >/dev/null || fail "no grant is made"
for name in owner guest strict stranger; do
    begin $name
done
zk owner accept_read_only >/dev/null
zk guest accept_read_only >/dev/null
zk stranger accept_read_only >/dev/null
is "with a leader, the mode is normal" new owner connect "$base"
is "an open znode is created" /team/open owner create /team/open public
is "a second znode is created" /team/secret owner create /team/secret private ephemeral
is "the owner authenticates" "done" owner auth digest owner:password
is "the second znode is restricted" "done" owner restrict /team/secret auth ''

echo "# without a leader"
stop_replica 2
stop_replica 3
is "the replica disconnects its client" closed owner closed
eventually mode_is ro || fail "isro does not say ro"
is "a client that does not ask for the mode is refused" "broken: closed" strict connect "$base"
zk stranger has_seen $((1 << 62)) >/dev/null
is "a client that has seen newer data is refused" "broken: closed" stranger connect "$base"
logs_quote "$WORK/replica-1.log" 'read-only mode is refused'
is "a new client is served" "new, read-only" guest connect "$base"
is "the new client reads" public guest get /team/open watch
is "ACLs apply" "error -102" guest get /team/secret
is "grants apply" "error -102" guest ls /others
is "missing names outside the grant stay hidden" "error -102" guest exists /others/none
is "a write is refused" "error -119" guest set /team/open changed
is "a multi is refused" "error -119" guest create_many /team/new 2
is "a sync is refused" "error -119" guest sync
is "an old session continues" "again, read-only" owner connect "$base"
is "the old connection's credentials are gone" "error -102" owner get /team/secret
is "credentials are accepted" "done" owner auth digest owner:password
is "the credentials give access" private owner get /team/secret
is "closing ends the connection" closed guest close
is "a session of read-only mode continues" "again, read-only" guest connect "$base"

echo "# with a leader again"
start_on 2
is "the client is disconnected" closed guest closed
eventually mode_is rw || fail "isro does not say rw"
is "the session of read-only mode has ended" expired guest connect "$base"
is "the old session continues in the normal mode" again owner connect "$base"
is "the old session still has its ephemeral" /team/secret owner ephemerals
is "writes succeed again" 1 owner set /team/open changed
stop_ensemble
finish
