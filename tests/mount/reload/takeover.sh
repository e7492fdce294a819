#!/bin/bash
# With -o takeover, a pactfs in another container continues a mount, and programs keep all that they have (carried.py).
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/takeover.common
. "$(dirname "$0")/takeover.common"

start_pactd
start_mount "$B" -o "$PATIENT"
check "the first process mounts" take_over -o bg
session=$(grep '^session' "$A/.pact/session") first=$SERVING
begin_cases

make_next_release
install_program "$WORK/next"
begin_takeover start
check "the new process is not ready before it serves" not is_ready "$NEW"
advance_cases "the other host cannot make its changes"
thaw
check "the new process takes over" serves "$NEW"
check ".pact/session shows the new release" grep -x "release $NEXT_RELEASE" "$A/.pact/session"
check "the old process retires" eventually has_retired "$first"
check "it is not ready any more" not is_ready "$first"
check "it keeps nothing of the mount" not grep -E 'memfd:pactfs|/dev/fuse' "/proc/$first/maps" <(ls -l "/proc/$first/fd")
check "it stays until SIGTERM" end_process "$first"
check "a later reload succeeds" reload "$A"
check "the process is still ready" is_ready "$SERVING"
check "the next takeover changes options" take_over -o "wait,memory=1M,keep=/kept,cache=$WORK/cache,root=//,session_timeout=200s"
end_cases
check "an owned entry still ends with its owner" eventually test ! -e "$B/owned_entry/mine"
if needs resent_calls; then
    kill -9 "$(worker_of "$SERVING")"
    check "the new supervisor replaces a killed worker" mkdir "$A/after-kill"
fi

echo "# at the same time"
begin_takeover drain
retired=("$SERVING" "$NEW")
reload "$A" &
asker=$!
launch -o "keep=/kept,cache=$WORK/cache"
thaw
check "the later of two new processes serves in the end" serves "$NEW"
check "a reload that has waited succeeds" wait "$asker"
for pid in "${retired[@]}"; do check "an earlier process ends cleanly" end_process "$pid"; done
check "the session is the same" grep -x "$session" "$A/.pact/session"
check "one mount lies on one placeholder" mounts_are 'tmpfs fuse.pactfs'
mkdir "$A/kept"
echo saved >"$A/kept/file"

echo "# the placeholder and the cache file"
check "SIGTERM ends the mount" end_mount
check "the file of ready= is gone" not is_ready "$NEW"
check "no lock can be taken without the mount" grep 'Read-only' <(flock "$A/lock" true 2>&1)
stop_pactd
check "a mount starts in an outage" take_over -o "keep=/kept,cache=$WORK/cache"
check "the last successor has saved the cache file" grep saved "$A/kept/file"
start_pactd
end_mount
umount "$A"
mount_installed "$A" "$SERVERS"
check "a mount without the option is not covered" is_refused 3 'started without -o takeover'
kill_hard "$(mount_pid "$A")"
launch
first=$NEW
launch
one_has_retired() { has_retired "$first" || has_retired "$NEW"; }
check "of two first starts, one takes over from the other" eventually one_has_retired
check "they have put a placeholder in the dead mount's place" mounts_are 'tmpfs fuse.pactfs'
end_process "$first"
end_process "$NEW"

echo "# fences"
take_over -o lost=none
# shellcheck disable=SC2016  # The holder expands its own variables.
setsid flock "$A/lock" sh -c 'read -r _ <"$0"; mkdir "$1/fenced"' "$WORK/go" "$A" 2>"$WORK/fenced" &
holder=$!
exec 3>"$WORK/go"
end_mount
take_over
check "a mount with a fenced process is taken over" take_over
echo >&3
exec 3>&-
wait "$holder"
check "that process is still fenced" grep 'Stale file' "$WORK/fenced"
# shellcheck disable=SC2016  # The container expands its own variable.
unshare --pid --kill-child setsid flock --no-fork "$A/lock" sh -c 'touch "$0"; exec sleep infinity' "$WORK/leads" 2>/dev/null &
leader=$!
eventually test -e "$WORK/leads" || fail "the lock is not taken"
SERVERS=localhost:$PORT
check "a takeover changes the servers" take_over -o lost=SIGKILL
check "only the new record is left" test "$(grep -shx -B1 "mountpoint $A" /run/pactfs/* | grep ^servers)" = "servers $SERVERS"
check "the holder keeps its lock" not flock -n "$B/lock" true
kill_hard "$SERVING"
SERVING=''
check "a killed mount is replaced" take_over -o lost=SIGKILL
check "lost=SIGKILL ends a holder that is a container's first process" eventually has_ended "$leader"
check "there is still one placeholder" mounts_are 'tmpfs fuse.pactfs'
end_mount

echo "# an ordinary user"
umount "$A"
chown 65534 "$A" "$WORK"
let_users_mount
user=(env "XDG_RUNTIME_DIR=$WORK" setpriv --reuid 65534 --regid 65534 --clear-groups)
WITHIN=("${user[@]}")
take_over
check "the user takes over" take_over
WITHIN=()
check "root is not the owner" is_refused 3 "only the mount's owner"
check "the user reads" "${user[@]}" grep saved "$A/kept/file"
end_mount
check "SIGTERM unmounts" mounts_are ''

echo "# versions"
take_over -o ro,versions,root=/kept
exec 3<"$A/file"
echo second >"$B/kept/file"
check "a mount with versions is taken over" take_over -o ro,versions,root=/kept/
check "an open file keeps its content" grep saved <&3
exec 3<&-
echo third >"$B/kept/file"
check "a later change arrives" eventually grep third "$A/file"
end_mount

echo "# an embedded replica, another network namespace, and the background"
SERVERS=embedded:$WORK/embedded
take_over
exec 3>"$A/file"
echo first >&3
SERVERS=embedded:$WORK check "another directory is refused" is_refused 3 'differs in embedded:DIR'
WITHIN=(unshare --net sh -c 'ip link set lo up && exec "$@"' sh)
check "the network namespace may differ" take_over
WITHIN=()
starts_in_background() { "$PROGRAM" -o takeover "$SERVERS" "$A" 2>&1 3>&- | timeout 60 cat; }
for _ in 1 2; do check "a start without -f returns, and closes its output" starts_in_background; done
echo second >&3
exec 3>&-
check "the open file has all its lines" holds_text "$A/file" $'first\nsecond'
end_mount
umount "$A"
check "no process stays in the background" eventually not pgrep -f "$SERVERS"
finish
