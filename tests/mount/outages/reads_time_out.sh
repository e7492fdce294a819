#!/bin/bash
# Without a replica, a read that needs one fails with ETIMEDOUT. EROFS is for changes.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

plain=$WORK/plain exact=$WORK/exact
answers() { # ERRNO CALL ARGUMENT...
    local said
    said=$("$PACT_TESTS/op" "${@:2}")
    echo "$said"
    [[ $said == "$1" ]]
}
says() { [[ $("${@:2}" 2>&1) == *"$1"* ]]; }

start_pactd
start_mount "$plain"
start_mount "$exact" -o consistency=linearizable
echo x >"$plain/file"
exec {held}<"$exact/file"
stop_pactd
eventually answers EROFS mkdir "$plain/refused" || fail "changes are not refused"

check "a linearizable lookup times out" answers ETIMEDOUT stat "$exact/file"
check "a linearizable open times out" answers ETIMEDOUT open "/dev/fd/$held"
check "a linearizable listing times out" says 'timed out' ls "$exact"
check "sync of a directory times out" says 'timed out' sync "$plain"
check "sync of a file that is only read times out" says 'timed out' sync "$plain/file"
check "a linearizable open for writing is refused as a change" answers EROFS openw "/dev/fd/$held"
check "a plain read needs no replica" answers OK open "$plain/file"
exec {held}<&-
start_pactd
stop_mount "$plain"
stop_mount "$exact"
stop_pactd
finish
