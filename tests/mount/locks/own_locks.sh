#!/bin/bash
# A mount knows the locks that it holds and awaits on a file without a name, also after it has loaded its view again.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
a=$WORK/a b=$WORK/b
cd "$WORK" || exit 1
has_locks() { [[ $(ctl locks | grep -cw "$1") == "$2" ]]; } # holds|waits COUNT

# The holder gives its lock up when a line comes through the FIFO, after it has tried two changes.
hold_and_replace() {
    rm -f go outcome retaken && mkfifo go
    echo old >"$a/file" && sync "$b"
    setsid flock "$a/file" sh -c 'read -r _ <go
        "$0" mkdir "$1/{seq}" >outcome
        flock "$1/file" "$0" mkdir "$1/{seq}" >retaken' "$PACT_TESTS/op" "$a" &
    holder=$!
    eventually has_locks holds 1
    spawn b flock -w 60 "$b/file" true
    waiter=$SPAWNED
    eventually has_locks waits 1
    sed -i s/old/new/ "$a/file" && sync "$b"
}

reload_mounts() { "$PACT_BIN/pactfs" --reload "$a" && on b "$PACT_BIN/pactfs" --reload "$b"; }
restart_replica() { stop_pactd && start_pactd; }
kill_worker() { kill -9 "$(pgrep -n -P "$(mount_pid "$a")")"; }

start_pactd
start_mount "$a" -o session_timeout=300s,lost=none
new_host b
mount_on b -o session_timeout=300s
disturbances=(restart_replica reload_mounts)
if needs resent_calls; then disturbances+=(kill_worker); fi
for disturb in "${disturbances[@]}"; do
    hold_and_replace
    $disturb || fail "$disturb has failed"
    eventually sync "$a" "$b"
    check "$disturb: the waiter still waits" not has_exited $waiter
    echo >go
    check "$disturb: the waiter gets the lock when the holder ends" wait $waiter
    eventually has_locks holds 0 || fail "a lock stays"
done

hold_and_replace
reload_mounts || fail "the reload has failed"
value_of "$a/.pact/session" session
"$PACT_BIN/pactctl" -s "$SERVERS" sessions end "$VALUE" & # It returns only after the session's timeout.
ender=$!
eventually grep -q 'session was lost' "$a.log"
eventually mkdir "$a/back"
echo >go
wait $holder
check "after a reload, the holder is fenced when its session ends" grep -x ESTALE outcome
check "a new process of its job can take the lock of that name, and work" grep -x OK retaken
kill_hard $ender
kill -9 "$PROGRAM_PID" 2>/dev/null
wait $waiter 2>/dev/null
stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
