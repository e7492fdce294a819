#!/bin/bash
# Who watches what a process owns is told when that process is killed, on its own mount as on another: a mount removes
# what the dead owned by itself, and the kernel must be told of that like of a change from elsewhere.
# Label: default reloading delays
# Also by name: soak
. "$(dirname "$0")/../support/lib.sh"
start_pactd
start_mount "$WORK/a"
start_mount "$WORK/b"
mkdir "$WORK/a/own" "$WORK/a/other"
sync "$WORK/b"
check "on its own mount" "$PACT_TESTS/owner_watch" "$WORK/a/own" "$WORK/a/own" "$(repeated 1000)"
check "on another" "$PACT_TESTS/owner_watch" "$WORK/a/other" "$WORK/b/other" "$(repeated 1000)"

# The stopped replica keeps the removal unanswered until the worker that has sent the removal is gone.
if needs resent_calls; then
    owned=$WORK/a/own/last
    sh -c 'mkdir "$1/{owner=$$}last" && exec sleep 1000' - "$WORK/a/own" &
    owner=$!
    eventually test -d "$owned"
    inotifywait -m -e delete_self "$owned" >"$WORK/events" 2>&1 &
    watcher=$!
    eventually grep -q established "$WORK/events"
    worker=$(worker_of "$(mount_pid "$WORK/a")")
    freeze "$PACTD_PID"
    kill_hard $owner
    eventually grep -qx 'in_flight 1' "$WORK/a/.pact/session"
    kill -9 "$worker"
    eventually has_exited "$worker"
    kill -CONT "$PACTD_PID"
    check "a new worker announces the removal that its predecessor has sent" eventually grep -q DELETE_SELF "$WORK/events"
    kill_hard $watcher
fi
finish
