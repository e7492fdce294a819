#!/bin/bash
# Today's program takes over a mount of the last release. A release without reloads is left alone.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"

find_released "$(<"$HERE/../../released/last")" || skip "$RELEASED"
PACT_BIN=$RELEASED start_pactd
install_program "$RELEASED/pactfs"
mount_installed "$A" "$SERVERS" -o "$PATIENT,commit=1h"
exec 3>"$A/file"
flock 3
printf a >&3
install_program "$PACT_BIN/pactfs"
if [[ $("$RELEASED/pactfs" --help) == *--reload* ]]; then
    check "the mount is reloaded" reload "$A"
    check "it runs today's program" runs_installed "$A"
else
    check "the command advises a restart" refuses "$A" 3 'restart the mount'
    mount_installed "$B" "$SERVERS" 3>&-
    install_program "$RELEASED/pactfs"
    check "that release cannot take over either" refuses "$B" 3 'cannot take over'
    stop_mount "$B"
fi
check "the lock has lasted" not flock -n "$A/file" true
printf b >&3
exec 3>&-
check "the file is whole" holds_text "$A/file" ab
stop_mount "$A"
finish
