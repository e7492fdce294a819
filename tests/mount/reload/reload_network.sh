#!/bin/bash
# A mount is reloaded over a slow link, and after each replica that its command line names has been replaced.
# Label: delays
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

check_reload() { # WHERE
    exec 3>"$A/lock"
    flock 3 || fail "the mount cannot lock"
    check "$1: the mount is reloaded" reload "$A"
    check "$1: the lock has lasted" not on b flock -n "$B/lock" true
    echo "$1" >"$A/file"
    check "$1: the holder can write" holds_text "$B/file" "$1"
    exec 3>&-
    stop_mount "$A"
    stop_mount "$B"
}

new_host b
start_pactd
python3 "$HERE/../support/slow_link.py" "$PORT" 100000 300 >"$WORK/port" &
eventually test -s "$WORK/port"
mount_installed "$A" "127.0.0.1:$(<"$WORK/port")" -o "$PATIENT"
mount_on b -o "$PATIENT"
check_reload 'a slow link'
stop_pactd

start_ensemble 3
mount_installed "$A" "$SERVERS" -o "$PATIENT"
for i in 1 2 3; do replace $i; done
mount_on b -o "$PATIENT"
eventually sync "$A"
check_reload 'changed members'
finish
