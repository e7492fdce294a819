#!/bin/bash
# A commit raises MODIFY on the writer's host, because other processes see the content only then. The mount delays that event for
# some milliseconds. The event must still come if the worker is replaced in that time, and no other event may come twice.
# Label: default reloading
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

start_pactd
start_mount "$A"
start_mount "$B" -o commit=1h
mkdir "$B"/{one,two}
watch "$B"/{one,two}

write_rounds() { python3 "$(dirname "$0")/own_commits.py" "$WORK/events" "$@" "$B"/{one,two}; } # ROUNDS SUPERVISOR
check "each commit of a new or an old file raises MODIFY" write_rounds 100 0

# The new worker gets the delayed commit under the temporary name, and the other host's write under the final name.
rename_before_other_write() { # NAME
    local supervisor
    supervisor=$(mount_pid "$B")
    freeze "$supervisor"
    python3 - "$B/one/$1" "$(worker_of "$supervisor")" <<'END'
import os, signal, sys
with open(sys.argv[1] + ".tmp", "w") as file:
    file.write("here")
os.rename(sys.argv[1] + ".tmp", sys.argv[1])
os.kill(int(sys.argv[2]), signal.SIGKILL)
END
    sync "$A" && echo elsewhere >>"$A/one/$1"
    kill -CONT "$supervisor"
    eventually grep -q " 0 CLOSE_WRITE 0 $1\$" "$WORK/events"
}

if needs resent_calls; then
    stop_reloads
    check "each commit raises MODIFY although the worker is killed" write_rounds 10 "$(mount_pid "$B")"
    for name in first second third; do
        check "another host's write is announced under the file's new name: $name" rename_before_other_write $name
    done
fi

eventually settled
end_watch
repeated_creations() { awk '$3 == "CREATE" { print $2, $5 }' "$WORK/events" | sort | uniq -d | grep .; }
check "no file is announced as created twice" not repeated_creations
check "the kernel has refused no event" test "$(counter "$B" failed)" = 0

stop_two
finish
