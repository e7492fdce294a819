#!/bin/bash
# A pactfs that takes over keeps no inherited file of that mount. Its worker would close the file at its end, and wait for its
# own answer.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/takeover.common
. "$(dirname "$0")/takeover.common"

files_in() { find "/proc/$SERVING/fd" "/proc/$(pgrep -n -P "$SERVING")/fd" -lname "$1" | grep .; } # PATTERN

start_pactd
install_program "$PACT_BIN/pactfs"
check "the first process mounts" take_over
echo value >"$A/config"
exec 7>"$WORK/outside" 8<"$A/config" 9>>"$A/upgrade.lock"
flock 9
WITHIN=(sh -c 'exec "$@" <&8' sh)
check "a process takes over under a lock in the mount" take_over
exec 7>&- 8<&- 9>&-
check "it has no file of the mount" not files_in "$A/*" || finish
check "it keeps its other files" files_in "$WORK/outside"
check "the lock ends with the script's descriptor" flock -w 60 "$A/upgrade.lock" true
check "a reload succeeds" reload "$A"
check "the new worker serves" grep -x value "$A/config"
end_mount
finish
