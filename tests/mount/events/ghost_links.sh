#!/bin/bash
# A watch on a file survives when another host removes or replaces one of its hard links. That holds even if a local
# call gives the kernel the new link count just before the ghost removes the name. link(2) never finds the file
# without links meanwhile.
# Also by name
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

ghost_waits() { grep -qE 'chown_common|vfs_(unlink|rename)' /proc/"$(worker_of "$(mount_pid "$B")")"/task/*/stack; }

# A local chmod holds the file's lock while the replica is stopped. The ghost has found the name by then, and waits.
survives() { # COMMAND...: takes the name "other" away
    local chmod
    ln "$A/file" "$A/other"
    echo x >"$A/new"
    announced
    watch "$B/file"
    hold open "$B/gate"
    echo x >"$A/gate"
    eventually grep -q held "$WORK/hold.1" || fail "the ghost does not meet the listener"
    "$@"
    await_level
    freeze "$PACTD_PID"
    chmod 644 "$B/file" &
    chmod=$!
    eventually grep -q fuse_do_setattr "/proc/$chmod/stack"
    release
    eventually ghost_waits
    kill -CONT "$PACTD_PID"
    wait "$chmod"
    announced
    forget_names # Newer kernels look at the count only when they drop the last name.
    end_watch
    ! grep DELETE_SELF "$WORK/events"
}

start_two
echo x | tee "$A/file" >"$A/gate"
sync "$B"
cat "$B/file" "$B/gate" >/dev/null
check "a name is removed" survives rm "$A/other"
check "a name is replaced" survives mv "$A/new" "$A/other"
rm "$A/other"
mkdir "$B/elsewhere"
check "the file can be linked at every moment" python3 "$(dirname "$0")/ghost_links.py" "$A" "$B" "$(repeated 3000)"
stop_two
finish
