#!/bin/bash
# Without a majority, everything that was committed can be read, even for the first time, but nothing can be written.
# When a majority is back, writes work again, and a watch that was set meanwhile gets its events. A granted key can read
# its directory. A process can stay in a directory that is moved while a removal of its name is in flight.
# This test runs without reloads, because it stops the replicas by itself, and a reload needs a majority.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
start_mount "$A"
start_mount "$B"
mkdir -p "$A"/never/{seen,either} "$A"/team/seen && echo here | tee "$A/never/seen/file" >"$A/team/seen/file"
ctl grant --key-out "$WORK/team.key" team /team r || fail "no grant"
start_mount "$WORK/team" -o "key=$WORK/team.key"
sync "$B"
check "all three have it" eventually same_digests
for i in 1 2; do kill_replica $i; done
check "one of three is left: what was never looked at can be read" eventually test -e "$B/never/seen/file"
check "whole" test "$(cat "$B/never/seen/file")" == here
check "with a key of one directory that one" eventually test -e "$WORK/team/team/seen/file"
check "and nothing else" test "$(ls "$WORK/team")" == team
refused() { grep -q 'Read-only' < <((echo x >"$B/never/seen/other") 2>&1); }
check "nothing can be written" eventually refused
watch "$B/never/either"
for i in 1 2; do start_replica $i; done
written() { echo x >"$A/never/either/made"; }
check "with a majority it can" eventually written
check "and who watches is told" eventually grep -q made "$WORK/events"
end_watch
check "and the key opens it still" test "$(cat "$WORK/team/team/seen/file")" == here
stop_mount "$WORK/team"
stop_mount "$A"
stop_mount "$B"

# The removal waits in a stopped replica, while another host moves the directory away and puts a new one in its place.
# The kernel would then take the moved directory for deleted. The case is repeated if the machine was too slow for this
# order.
eventually all_follow || fail "not all follow"
slow=$(($(leader) % 3 + 1))
mount_at "$A" "127.0.0.1:${CLIENT_PORTS[slow]}"
mount_at "$B" "127.0.0.1:${CLIENT_PORTS[$(leader)]}"
asked() { grep -qx 'in_flight 1' "$A/.pact/session"; }
# overtaken COMMAND...: the command removes the name `old`
overtaken() {
    local moved=1
    exec 9<&-
    rm -rf "$B"/moving && mkdir -p "$B"/moving/{old,other} && sync "$A" && exec 9<"$A/moving/old" || return 1
    ls "$A/moving/other"
    freeze "${REPLICA_PIDS[slow]}"
    "$@" 2>"$WORK/said" &
    eventually asked && mv "$B/moving/old" "$B/moving/new" && mkdir "$B/moving/old" && moved=0
    kill -CONT "${REPLICA_PIDS[slow]}"
    wait $!
    sync "$A"
    return "$moved"
}
eventually overtaken rmdir "$A/moving/old" || fail "nothing is moved in time"
check "a directory that was moved from the name that is removed lives on" mkdir "$A/moving/new/child"
eventually overtaken mv -T "$A/moving/other" "$A/moving/old" || fail "nothing is moved in time"
check "or from the name that another one takes" mkdir "$A/moving/new/child"
exec 9<&-
stop_mount "$A"
stop_mount "$B"
stop_ensemble
finish
