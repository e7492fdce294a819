#!/bin/bash
# Release 1.8.0 can serve below state version 18, and today's programs cannot. Each of them says so, and both upgrades of
# docs/upgrade.md lead out of that state.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
find_released b911d34cae97 || skip "$RELEASED"
cd "$WORK" || exit 1

is_at() { [[ $(status_of "$1" | jq .state_version) == "$2" ]]; } # REPLICA STATE-VERSION
fails_with() { # TEXT COMMAND...
    local said
    ! said=$(timeout "${PATIENCE:-60}" "${@:2}" 2>&1) && grep -F -- "$1" <<<"$said"
}
begin_pinned() {
    rm -rf data-?
    PACT_BIN=$RELEASED start_ensemble 3 --state-version 17
    PACT_BIN=$RELEASED eventually ctl create /before 17 || fail "1.8.0 takes no write"
    { eventually same_digests && is_at 1 17; } || fail "1.8.0 is not at state version 17"
}

begin_pinned
mkdir m
check "pactctl names the cause" fails_with 'at state version 18' "$PACT_BIN/pactctl" -s "$SERVERS" set /before 18
check "so does a mount" fails_with 'at state version 18' "$PACT_BIN/pactfs" "$SERVERS" m -f
check "pactctl still reads, and has written nothing" test "$(ctl get /before)" = 17
stop_replica 3
check "pactd refuses the pin, and names the step" fails_with 'cannot serve below state version 18. Remove the setting' \
    "$PACT_BIN/pactd" --id 3 --data data-3 --ensemble "$ENSEMBLE" --state-version 17
start_replica 3
for i in 1 2; do
    check "a new replica names the pin of replica $i" eventually grep "replica $i is pinned to state version 17" replica-3.log
done
stop_replica 3

echo "# through 1.8.0"
PACT_BIN=$RELEASED start_replica 3
status_names() { ctl status | grep -x "replica $1 knows no later state version than 17"; }
check "status names a pinned replica" eventually status_names 1
for i in 1 2; do
    stop_replica $i
    PACT_BIN=$RELEASED start_replica $i
done
check "without the pins, the state version rises" eventually is_at 1 18
check "today's pactctl writes" eventually ctl set /before 18
stop_ensemble

echo "# with all replicas stopped"
begin_pinned
stop_ensemble
for i in 1 2; do start_replica $i; done
check "a majority raises the state version without the third member" eventually is_at 1 "$(newest_version)"
check "and takes a write" eventually ctl set /before 18
start_replica 3
check "the third member follows" eventually follows 3
check "all replicas agree" eventually same_digests
stop_ensemble
finish
