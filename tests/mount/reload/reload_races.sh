#!/bin/bash
# Another host replaces a file and a symlink again and again while a mount is reloaded. A reload can fall between any two requests
# of a call, and the kernel repeats a call only once after ESTALE. No call may fail, also if the reload's pause is long.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

reload_often() { for _ in $(seq "${COUNT:-$(repeated 200)}"); do reload "$A" || return; done; }

# The pause outlasts the time for which a mount expects the repetition of a call.
reload_slowly() { for _ in $(seq "$(repeated 40)"); do begin_reload "$A" start && pause 3000 && continue_reload || return; done; }

# race OPTIONS COMMAND
race() {
    local replacer user
    rm -f "$WORK/end"
    install_program "$PACT_BIN/pactfs"
    mount_installed "$A" "$SERVERS" -o "$PATIENT,$1"
    python3 "$HERE/replaced.py" replace "$B/config" "$WORK/end" "$A" &
    replacer=$!
    python3 "$HERE/replaced.py" use "$A/config" "$WORK/end" &
    user=$!
    "$2" || fail "$1: a reload has failed"
    touch "$WORK/end"
    check "$1: the other host has no error" wait $replacer
    check "$1: each call has found the whole file" wait $user
    stop_mount "$A"
}

start_pactd
start_mount "$B" -o "$PATIENT"
mkdir "$B/config"
printf whole >"$B/config/file"
ln -s file "$B/config/link"
for options in consistency={sequential,open,linearizable} ro,versions; do race "$options" reload_often; done
race consistency=open reload_slowly
stop_mount "$B"
finish
