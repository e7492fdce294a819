#!/bin/bash
# pactctl says so when it cannot end a process, or cannot bring a mount up to date.
. "$(dirname "$0")/../support/pactctl.common"
cd "$WORK" || fail "no directory"
start_pactd

# Without CAP_KILL, root cannot signal the process of another user.
setpriv --bounding-set=-kill "$PACT_BIN/pactctl" -s "$SERVERS" lock /job \
    setpriv --reuid 4242 sh -c 'echo $$; exec sleep 1000' >job 2>lock.said &
wrapper=$!
eventually test -s job || fail "the job does not start"
kill_hard $wrapper
check "lock names the process that it cannot end" eventually grep "process $(<job) belongs to another user" lock.said
kill "$(<job)"
check "the lock comes free" ctl lock -w 60 /job true

start_mount "$WORK/m"
ctl create /config 0 >/dev/null
"$PACT_BIN/pactctl" -s "$SERVERS" watch --settle 10ms /config -- echo run >runs 2>watch.said &
watcher=$!
is_watched() { ctl set /config 1 && test -s runs; }
eventually is_watched || fail "the watch does not begin"
worker=$(worker_of "$(mount_pid "$WORK/m")")
freeze "$worker"
ctl set /config 2
check "watch warns of a mount that does not catch up" eventually grep 'has not caught up' watch.said
before=$(wc -l <runs)
kill -CONT "$worker"
is_repeated() { (($(wc -l <runs) > before)); }
check "watch repeats that run" eventually is_repeated
kill $watcher

for _ in 1 2; do check "a backup can be written into a mount" ctl backup m/backup; done
check "that backup is whole" ctl backup --check m/backup
finish
