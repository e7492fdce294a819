#!/bin/bash
# Moves across the border of a grant reach a mount as ordinary changes: its link stays, with a plain key and with one that acts
# as a user. A hard link from outside shows no name from outside.
# Label: essential
# Also by name: soak essential
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$A"
told() { grep -q " $1 .* $2\$" "$WORK/events"; }
# A reconnect changes the mount's state, which raises an event on .pact/session.
stayed_connected() { ! grep -q '^[^ ]* 1 MODIFY' "$WORK/events"; }

for user in '' 1000:1000; do
    team=team${user%:*}
    a=$A/$team b=$B/$team out=$A/outside-$team
    mkdir -p "$a/jobs" "$out"/{tree/in,secret}
    for name in job replaces tree/in/file secret/offer; do echo "$name" >"$out/$name"; done
    ctl grant --key-out "$WORK/$team.key" ${user:+--as "$user"} "$team" "/$team" rw >/dev/null || fail "grant"
    start_mount "$B" -o "key=$WORK/$team.key"
    watch "$b/jobs" "$B/.pact/session"

    mv "$out/job" "$out/tree" "$a/jobs"
    sync "$B"
    check "$team: a file that moves in is read" test "$(<"$b/jobs/job")" == job
    check "$team: a directory that moves in has its files" test "$(<"$b/jobs/tree/in/file")" == tree/in/file
    check "$team: the watcher hears of the file" eventually told CREATE job
    mv "$out/replaces" "$a/jobs/job"
    sync "$B"
    check "$team: a file from outside replaces one inside" test "$(<"$b/jobs/job")" == replaces

    exec 5<"$b/jobs/tree/in/file"
    mv "$a/jobs/job" "$a/jobs/tree" "$out"
    echo hidden >"$out/tree/in/file"
    sync "$B"
    check "$team: what has moved out is gone" test -z "$(ls "$b/jobs")"
    check "$team: an open file that has moved out shows no later content" test "$(cat <&5)" == tree/in/file
    check "$team: the watcher hears that the file has gone" eventually told DELETE job
    exec 5<&-
    mv "$out/tree" "$a/jobs"
    sync "$B"
    check "$team: a directory that comes back has its new content" test "$(<"$b/jobs/tree/in/file")" == hidden

    ln "$out/secret/offer" "$a/jobs/shared"
    sync "$B"
    check "$team: a hard link from outside is read" test "$(<"$b/jobs/shared")" == secret/offer
    echo changed >"$out/secret/offer"
    sync "$B"
    check "$team: a write by the outside name is seen" test "$(<"$b/jobs/shared")" == changed
    check "$team: the mount shows no name from outside" test "$(ls -A "$B")" == "$team"
    mv "$out/secret/offer" "$a/jobs/offer" && mv "$a/jobs/offer" "$out/secret/again"
    sync "$B"
    check "$team: the link outlives the moves of the first name" test "$(cd "$b/jobs" && echo *) $(<"$b/jobs/shared")" == "shared tree changed"

    mkdir -m 700 "$out/private" && chmod 750 "$out/private" "$out/secret"
    sync "$B"
    eventually settled
    check "$team: the mount has not reconnected" stayed_connected
    end_watch
    stop_mount "$B"
done

stop_mount "$A"
stop_ensemble
finish
