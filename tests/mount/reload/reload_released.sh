#!/bin/bash
# Today's program takes over a mount of the last release, and the other way round. The cases are in carried.py.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"

find_released || skip "$RELEASED"
PACT_BIN=$RELEASED start_pactd
start_mount "$B" -o "$PATIENT"

check_reloads() { # FIRST SECOND: the directories of the programs
    local session
    echo "# from $("$1/pactfs" --version) to $("$2/pactfs" --version)"
    install_program "$1/pactfs"
    mount_installed "$A" "$SERVERS" -o "$PATIENT,commit=1h"
    session=$(grep '^session' "$A/.pact/session")
    begin_cases mapped_page # The last release passes no twins on.
    PACT_BIN=$2 install_script 'ulimit -n 100'
    check "the first program takes over again if the second cannot start" refuses "$A" 1 'has taken over again'
    PACT_BIN=$2 begin_reload "$A" start
    advance_cases "the other host cannot make its changes"
    check "the mount is reloaded" continue_reload
    PROGRAM=$2/pactfs check "it runs the second program" runs_installed "$A"
    end_cases
    install_program "$1/pactfs"
    check "the mount is reloaded with the first program again" reload "$A"
    check "the session is the same" grep -x "$session" "$A/.pact/session"
    stop_mount "$A"
    sync "$B"
    rm -r "${B:?}"/*
}

check_reloads "$RELEASED" "$PACT_BIN"
check_reloads "$PACT_BIN" "$RELEASED"

echo "# many cached files"
make_teams
install_program "$RELEASED/pactfs"
mount_installed "$A" "$SERVERS" -o "$PATIENT"
ls -l "$A"/mine/* >/dev/null
install_program "$PACT_BIN/pactfs"
check "a mount of the last release is reloaded" reload "$A"
check "it has not fetched the other team's files" has_fetched_under "$A" 1000000
stop_mount "$A"
finish
