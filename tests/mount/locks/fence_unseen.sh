#!/bin/bash
# When pactfs runs in a pid namespace of its own, as in a container, the kernel does not identify outside callers.
# {owner} must still work, and no process may continue under a lock that was lost with the session.
# This test runs without reloads, because its mounts run in namespaces that the test makes by itself.
# Label: delays
# shellcheck disable=SC2016  # what is given to `bash -c` or `eval` expands there
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

op() { "$PACT_TESTS/op" "$@"; }
answers() { [[ $(op "${@:2}") == "$1" ]]; }
value() { sed -n "s/^$2 //p" "$1/.pact/session"; } # MNT NAME
connected() { [[ $(value "$a" state) == connected ]]; }
a=$WORK/a b=$WORK/b

start_pactd
new_host b
mount_on b
new_host a # The test is the outside caller of this mount.
mount_on a -o session_timeout=3s
daemon=$(supervisor_on a)

echo "# owners"
check "{owner=PID} is possible" answers OK mkdir "$a/{owner=$$}one"
check "for a file, too" answers OK creat "$a/{owner=$$}two"
mkdir "$a/policy"
echo '{owner}' >"$a/policy/.pact/children"
check "by a directory's policy, too" answers OK mkdir "$a/policy/three"
check "what that means is logged, once" test "$(grep -c 'processes of another pid namespace' "$WORK/a.log")" == 1

echo "# a lock that is lost"
mkfifo "$WORK/go"
setsid bash -c 'exec 8<>"$3" 9>>"$2/lock"; flock 9; echo held; read -r -u 8; "$1/op" mkdir "$2/mine"; read -r -u 8' \
    _ "$PACT_TESTS" "$a" "$WORK/go" >"$WORK/holder" &
holder=$!
eventually grep -q held "$WORK/holder"
check "others are not fenced by a lock that is held" answers OK mkdir "$a/others"
before=$(value "$a" session)
freeze "$(worker_of "$daemon")"
check "another host gets it when the session is over" on b flock -w 60 "$b/lock" true
check "what had an owner is gone, too" eventually eval '[[ ! -e $b/one && ! -e $b/two && ! -e $b/policy/three ]]'
kill -CONT "$(worker_of "$daemon")"
another() { connected && [[ $(value "$a" session) != "$before" ]]; }
check "a new session begins" eventually another
echo >"$WORK/go"
check "who held the lock is fenced" eventually grep -qx ESTALE "$WORK/holder"
check "so are all who cannot be told from it" answers ESTALE mkdir "$a/x"
check "they can read" test -d "$a/others"
if needs resent_calls; then
    worker=$(worker_of "$daemon")
    kill -9 "$worker"
    served_again() { [[ $(worker_of "$daemon") != "$worker" ]] && connected; }
    eventually served_again || fail "nobody serves again"
    check "the next process that serves knows that" answers ESTALE mkdir "$a/x"
fi
echo >"$WORK/go"
wait "$holder"
check "when the file is closed, the others go on" eventually answers OK mkdir "$a/x"

eventually umount "$a"
ended "$(mount_pid "$a")" "the mount"
stop_mount "$b"
stop_pactd
finish
