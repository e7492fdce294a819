#!/bin/bash
# A directory leaves a key's grant during a reload. The watches of the files in it end, as they do without a reload.
# Also by name
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

heard() { grep -q " $1" "$WORK/events"; }

KEYS=$WORK/keys
mkdir "$KEYS"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null || fail "there are no keys"
start_pactd --key "$KEYS/replica.key"
start_mount "$A" -o "$PATIENT"
mkdir "$A"/{team,away}
ctl grant --key-out "$KEYS/team.key" team /team rw >/dev/null || fail "there is no grant"
install_program "$PACT_BIN/pactfs"
KEYS='' mount_installed "$B" "$SERVERS" -o "key=$WORK/keys/team.key,$PATIENT"

for job in live missed; do
    mkdir -p "$A/team/$job/below"
    touch "$A/team/$job"/{file,below/file,linked}
    ln "$A/team/$job/linked" "$A/team/$job.link"
    sync "$B"
    announced
    watch "$B/team/$job"/{file,below/file,linked,below}

    [[ $job == live ]] || begin_reload "$B" start
    mv "$A/team/$job" "$A/away"
    [[ $job == live ]] || continue_reload || fail "the reload has failed"
    check "$job: the watch of a file ends" eventually heard '0 DELETE_SELF'
    check "$job: so does the watch of a file further down" eventually heard '1 DELETE_SELF'

    mv "$A/away/$job" "$A/team"
    sync "$B"
    announced
    check "$job: the watch of a file that has another name goes on" not heard '2 DELETE_SELF'
    check "$job: so does the watch of a directory" not heard '3 DELETE_SELF'
    echo back >"$B/team/$job/below/file"
    check "$job: a file that has returned can be used" test "$(cat "$B/team/$job/below/file")" == back
    none_refused
    end_watch
done
stop_two
finish
