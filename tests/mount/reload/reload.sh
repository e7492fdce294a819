#!/bin/bash
# pactfs --reload replaces both processes of a mount, and programs keep all that they have. The cases are in carried.py.
# Label: default essential sample delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

start_pactd
mount_installed "$A" "$SERVERS" -o "$PATIENT,commit=1h"
start_mount "$B" -o "$PATIENT"
session=$(grep '^session' "$A/.pact/session")
begin_cases

make_next_release
install_program "$WORK/next"
check "the mount is reloaded" reload "$A/"
check "both processes run the installed program" runs_installed "$A"
check ".pact/session shows the new release" grep -x "release $NEXT_RELEASE" "$A/.pact/session"

install_script 'ulimit -n 100'
rm "$WORK/next"
check "the old program takes over from a worker that cannot start" refuses "$A" 1 'the old program has taken over again'
check "the release is the same" grep -x "release $NEXT_RELEASE" "$A/.pact/session"

begin_reload "$A" start
advance_cases "the other host cannot make its changes"
check "a slow reload does not publish a new file" not happens_within 4 test -e "$B/new_file/f"
check "a reload succeeds although another host changes the open files" continue_reload
end_cases
check "the session is the same" grep -x "$session" "$A/.pact/session"
check "an owned entry still ends with its owner" eventually test ! -e "$B/owned_entry/mine"
stop_mount "$A"
finish
