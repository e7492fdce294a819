#!/bin/bash
# While a mount waits for its first replica, .pact/session and .pact/metrics answer at once, and say so.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
mnt=$WORK/mnt
mkdir "$mnt"
has_line() { timeout 20 grep -x "$2" "$mnt/.pact/$1"; }
start_pactd
ctl mkdir /app

for options in wait wait,root=/app wait,ro,versions; do
    echo "# $options"
    stop_pactd
    begin_log "$mnt.log"
    "$PACT_BIN/pactfs" -f "$SERVERS" "$mnt" -o "$options" 2>"$mnt.log" &
    MOUNT_PIDS[$mnt]=$!
    eventually grep " $mnt fuse.pactfs " /proc/mounts || fail "it does not mount at once"
    cat "$mnt/.pact/ensemble" >"$WORK/ensemble" &
    reader=$!
    ls "$mnt/.pact" >"$WORK/listed" &
    lister=$!
    inotifywait -m "$mnt/.pact/session" -e modify -e attrib >"$WORK/events" 2>"$WORK/watching" &
    watcher=$!
    for pid in $reader $lister $watcher; do check "another call waits" eventually waits_in "$pid" request_wait_answer; done
    check "the session is connecting" has_line session 'state connecting' || finish
    check "the metrics have no connection" has_line metrics 'pactfs_mount_connected 0'
    check "the metrics can be copied" timeout 20 cp -f "$mnt/.pact/metrics" "$WORK/copy"
    ! installed promtool || check "Prometheus reads the copy" promtool check metrics <"$WORK/copy"
    check "the session cannot be written" not timeout 20 tee "$mnt/.pact/session" </dev/null
    exec {first}<"$mnt/.pact/session" {second}<"$mnt/.pact/session"

    start_pactd {first}<&- {second}<&-
    ended $reader "the reader of another control file"
    ended $lister "the listing"
    check "the calls that waited have the real directory" test "$(cat "$WORK"/{ensemble,listed} | grep -cxE 'replica 1|metrics')" = 2
    check "the session is connected" eventually has_line session 'state connected'
    check "the metrics have a connection" has_line metrics 'pactfs_mount_connected 1'
    check "an open descriptor keeps its text" grep -x 'state connecting' <&"$first"
    eventually grep established "$WORK/watching" || fail "the watch is not set"
    if needs resent_calls; then
        eventually grep 'the mount answers' "$mnt.log" && kill -9 "$(worker_of "$(mount_pid "$mnt")")"
        check "a new worker serves such a descriptor" grep -x 'state connecting' <&"$second"
    fi
    exec {first}<&- {second}<&-
    if [[ $options == wait ]]; then
        stop_pactd
        check "the watch that waited gets events" eventually test -s "$WORK/events"
        start_pactd
    fi
    kill_hard $watcher
    forget_names
    stop_mount "$mnt"
done
stop_pactd
finish
