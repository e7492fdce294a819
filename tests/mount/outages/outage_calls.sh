#!/bin/bash
# An outage stops only the calls that need a replica, and only a fatal signal ends their wait. The cases are in outage_calls.py.
# Label: essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

a=$WORK/a b=$WORK/b
patient=session_timeout=300s,op_timeout=60s
play() { python3 -B "$(dirname "$0")/outage_calls.py" "$1" "$a" "$PACTD_PID"; }
watch_all() { inotifywait -t 1 large/*; }

start_pactd
start_mount "$b" -o $patient
mkdir -p "$b"/{logs,signals/{handled,killed}} "$b"/large/{1..400}
echo cached >"$b/config"
noise 4000 | tee "$b"/large/{1..400}/file >/dev/null # This is more than a mount reads ahead.
noise 200000 | tee "$b"/logs/{0..11} >/dev/null
stop_mount "$b"
start_mount "$a" -o $patient
start_mount "$b" -o $patient,ro,versions
timed check "twelve edits wait for their content, and a cached file stays readable" play edits_wait

cat "$b/config" >/dev/null
ls {"$a","$b"}/large "$a"/signals/{handled,killed} >/dev/null
(pid=$BASHPID && mkdir "$a/{owner=$pid}owned" && exec sleep 1000) &
owner=$!
eventually test -d "$a/owned" || fail "nothing is owned"
timed check "a signal with a handler fails no call, and a later fatal one ends the wait" play signals
kill_hard "$PACTD_PID" 2>/dev/null
kill_hard $owner 2>/dev/null
for mnt in "$a" "$b"; do
    cd "$mnt" || fail "the mount does not answer"
    for command in 'cat config' 'df .' 'stat -f config' 'getconf NAME_MAX .' 'ls -l large' 'cat .pact/stat' 'getfattr -d config' \
        "cp -a config $WORK/copy" 'find . -maxdepth 1 -ls'; do
        check "${mnt##*/}: $command works without a replica" eval "$command"
    done
    check "${mnt##*/}: a directory that is not cached cannot be watched" grep 'timed out' <(watch_all 2>&1)
done
cd /

start_pactd
check "a node whose owner has ended meanwhile is removed afterwards" eventually test ! -e "$a/owned"
stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
