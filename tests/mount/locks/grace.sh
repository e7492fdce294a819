#!/bin/bash
# With grace=, a session outlasts an outage that is longer than its timeout. A session that has ended still fences.
# Label: default essential reloading delays
# shellcheck disable=SC2016  # What is given to `bash -c` expands there.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
a=$WORK/a b=$WORK/b brief=$WORK/brief
registry=$(dirname "$0")/../../../examples/service-registry
shows() { value_of "$1/.pact/session" "$2" && [[ $VALUE == "$3" ]]; }
last_try() { [[ $(tail -n 1 "$WORK/tries") == "$1" ]]; }

start_pactd
start_mount "$a" -o session_timeout=3s,grace=10m,lost=WINCH
new_host b
mount_on b -o session_timeout=300s,grace=0
start_mount "$brief" -o session_timeout=3s,grace=1s
mkdir "$a/{ephemeral}entry"
value_of "$a/.pact/session" session && session=$VALUE
setsid bash -c 'exec 9>"$0/a/lock" && flock 9 && trap ": >$0/warned" WINCH
    while sleep 0.1; do "$1" mkdir "$0/a/{seq}"; done >"$0/tries"' "$WORK" "$PACT_TESTS/op" &
holder=$!
eventually last_try OK || fail "the holder does not work"
setsid bash -c 'mkdir "$0/{owner=$$}place" && exec "$1" hold "$0/place" sleep 1000' "$a" "$PACT_BIN/pactctl" 2>"$WORK/verdict" &
wrapper=$!
setsid "$registry" "$brief/web" run one 10.0.0.1:80 sleep 1000 2>/dev/null &
service=$!
check "a service is registered" eventually grep -qx 10.0.0.1:80 "$b/web/one"
first_entry=$(stat -c %i "$b/web/one")
eventually pgrep -s $wrapper sleep || fail "the wrapper does not start its job"

echo "# all replicas are down"
stop_pactd
check "the session is in doubt" eventually shows "$a" state in-doubt
check "the metrics say so" grep -qx 'pactfs_mount_session_in_doubt 1' "$a/.pact/metrics"
check "nothing is committed" eventually last_try EROFS
check "lost= has signalled the holder" eventually test -e "$WORK/warned"
check "a wrapper has ended its job" not wait $wrapper
check "and says why" diff - "$WORK/verdict" <<<"pactctl: $a/place: the session was lost: sleep is ended"
check "a short grace period ends" eventually shows "$brief" state expired
start_pactd
check "the holder goes on" eventually last_try OK
check "under the same session" shows "$a" session "$session"
eventually sync "$b"
check "with its lock" not on b flock -n "$b/lock" true
check "and the ephemeral has stayed" test -d "$b/entry"
is_registered_anew() { grep -qx 10.0.0.1:80 "$b/web/one" && [[ $(stat -c %i "$b/web/one") != "$first_entry" ]]; }
check "the service is registered again after its lost session" eventually is_registered_anew
kill_hard $service
check "its entry goes with it" eventually test ! -e "$b/web/one"

echo "# only this host is silent"
worker=$(worker_of "$(mount_pid "$a")")
freeze "$worker"
check "another host gets the lock at the timeout" on b flock -w 60 "$b/lock" true
entries=$(echo "$b"/0*)
kill -CONT "$worker"
check "the holder is fenced" eventually last_try ESTALE
eventually shows "$a" state connected
sync "$b"
check "and has committed nothing more" test "$(echo "$b"/0*)" = "$entries"
kill -9 -- -$holder
eventually not pgrep -s $holder -r D,R,S
for mount in "$a" "$b" "$brief"; do stop_mount "$mount"; done
stop_pactd
finish
