#!/bin/bash
# The way back of docs/upgrade.md: from the last release to today's programs with a pinned state version, and back again.
# Replicas are restarted and mounts are reloaded, while three hosts write. One lock is held all the time, and has a waiter.
# The pactctl of both releases works at each step, and a mount with a granted key goes along.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/../reload/reload.common"
# shellcheck source=tests/mount/ensemble/upgrade.common
. "$(dirname "$0")/upgrade.common"

find_released || skip "$RELEASED"

is_still_held() { not on c flock -n "$WORK/c/lock" true && sync "$B" && has_waiters "$B" 1 && not test -e "$WORK/granted"; }

commands_work() {
    local PACT_BIN
    for PACT_BIN in "$RELEASED" "$new"; do
        eventually ctl health --strict && ctl status >"$WORK/said" && ctl hosts &>>"$WORK/said" && ctl backup - >/dev/null &&
            ctl log /team >/dev/null && not grep -E '^protocol 2|marked old' "$WORK/said" || return
    done
}

change_release() { # PROGRAMS
    local i name release
    release=$("$1/pactfs" --version) release=${release#* }
    for i in 1 2 3; do
        replace $i "$1" "replica $i runs $release" --state-version "$pinned"
        check "replica $i runs $release: the lock is held, and its waiter waits" is_still_held
        check "replica $i runs $release: the pactctl of both releases works" commands_work
    done
    install_program "$1/pactfs"
    for name in a b c; do
        check "mount $name is reloaded" on $name "$PROGRAM" --reload "$WORK/$name"
        check "mount $name runs $release" grep -Fx "release $release" "$WORK/$name/.pact/session"
        check "mount $name writes on" goes_on "$WORK/$name" $name
        check "mount $name runs $release: the lock is held, and its waiter waits" is_still_held
    done
    check "the team's mount is reloaded" on team "$PROGRAM" --reload "$WORK/team"
    check "the team's mount writes on" goes_on "$WORK/team" team
    check "the mounts run $release: the pactctl of both releases works" commands_work
    check "the state version is still $pinned" versions_are "$pinned"
}

use "$RELEASED"
KEYS=$WORK/keys
ctl keygen "$KEYS" >/dev/null
start_ensemble 3
{ eventually ctl mkdir -p /team && ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null; } || fail "no key is granted"
install_program "$RELEASED/pactfs"
use "$WORK/bin"
for name in a b c team; do new_host $name; done
for name in a b c; do mount_on $name -o "$PATIENT"; done
KEYS='' mount_on team -o "$PATIENT,key=$WORK/team.key,root=/team"
use "$new"
for name in a b c team; do
    begin_writing "$WORK/$name" $name
    eventually test -s "$WORK/$name/numbers-$name" || fail "nothing is written"
done
pinned=$(status_of 1 | jq '.. | .state_version? // empty' | head -n 1)
# shellcheck disable=SC2016  # The inner shell expands its arguments.
on a flock "$A/lock" bash -c 'read -r <"$0" && echo kept >"$1"' "$WORK/go" "$A/result" &
holder=$!
eventually not on c flock -n "$WORK/c/lock" true || fail "the lock is not taken"
on b flock "$B/lock" cp "$B/result" "$WORK/granted" &
waiter=$!
eventually is_still_held || fail "nobody waits"

change_release "$new"
echo "# what is new leaves nothing in the log that the last release cannot read"
# shellcheck disable=SC2016  # The inner shell expands its arguments.
check "a fair lock works" on a bash -c 'mkdir -p "$0/{seq}{owner=$$}-a" && flock "$0"/*-a/.pact/turn true' "$A/line"
check "so does a nested shared lock" on a flock -s "$A/shared" flock -s "$A/shared" true
change_release "$RELEASED"

echo >"$WORK/go"
check "the holder was never fenced" wait "$holder"
check "the waiter gets the lock" wait "$waiter"
check "and sees the holder's last write" grep -x kept "$WORK/granted"
for name in a b c team; do end_writing "$WORK/$name" $name; done
check "no write failed" not cat "$WORK/failed"
for name in a b c team; do stop_mount "$WORK/$name"; done
check "no replica has refused a link" not grep -E 'turned away|incompatible' "$WORK"/replica-?.log
check "all replicas have the same digest" eventually same_digests
for i in 1 2 3; do
    for name in a b c; do check "replica $i has every write of $name" has_all $i $name; done
done
stop_ensemble
finish
