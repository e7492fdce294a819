#!/bin/bash
# Each kind of mount can be reloaded.
# Label: delays
# shellcheck disable=SC2016  # The inner shells expand their own variables.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

make_next_release
reloads_twice() { install_program "$WORK/next" && reload "$1" && install_program "$PACT_BIN/pactfs" && reload "$1" && runs_installed "$1"; }
find_daemon() { MOUNT_PIDS[$1]=$(pgrep -of "^[^ ]*pactfs .*x-$WORK"); }

echo "# an embedded replica, in the background, with relative paths"
mkdir "$A"
(cd "$WORK" && bin/pactfs embedded:embedded a -o "$PATIENT,x-$WORK") || fail "the mount does not start"
find_daemon "$A"
mkdir "$A/{ephemeral}mine"
exec 3>"$A/lock"
flock 3
check "the mount is reloaded" reloads_twice "$A"
check "the ephemeral has lasted" test -d "$A/mine"
check "the lock has lasted" not flock -n "$A/lock" true
exec 3>&-
umount "$A"
check "the daemon ends with its mount" eventually has_exited "${MOUNT_PIDS[$A]}"

echo "# versions, root= and cache="
start_pactd
start_mount "$B" -o "$PATIENT"
mkdir "$B/sub"
echo old | tee "$B"/sub/{before,during} >/dev/null
mount_installed "$A" "$SERVERS" -o "$PATIENT,ro,versions,root=/sub,keep=/,cache=$WORK/cache,wait"
exec 3<"$A/before" 4<"$A/during"
echo newer >"$B/sub/before"
check "the mount is reloaded" reloads_twice "$A"
begin_reload "$A" start
echo newer >"$B/sub/during"
check "the mount is reloaded during a change" continue_reload
check "open files keep their versions" test "$(cat <&3) $(cat <&4)" = 'old old'
check "the name leads to the new version" holds_text "$A/during" newer
exec 3<&- 4<&-
stop_mount "$A"
install_program "$PACT_BIN/pactfs"

echo "# an ordinary user, who finds the program in PATH"
as_user() { setpriv --reuid 65534 --regid 65534 --clear-groups env PATH="$WORK/bin:$PATH" "$@"; }
chmod 755 "$WORK"
chown 65534 "$A"
let_users_mount
as_user pactfs "$SERVERS" "$A" -o "$PATIENT,x-$WORK" || fail "the user cannot mount"
find_daemon "$A"
check "the user reloads" as_user pactfs --reload "$A"
check "root reloads" reloads_twice "$A"
check "the user reads" as_user grep newer "$A/sub/before"
kill "${MOUNT_PIDS[$A]}"
check "SIGTERM still unmounts" eventually not grep " $A " /proc/self/mountinfo

echo "# a fence"
mount_installed "$A" "$SERVERS" -o lost=none # The end of a session takes its timeout.
mkfifo "$WORK/go"
setsid flock "$A/lock" sh -c 'read -r _ <"$0/go"; mkdir "$0/a/fenced"' "$WORK" 2>"$WORK/fenced" &
holder=$!
exec 3>"$WORK/go"
value_of "$A/.pact/session" session
ctl sessions end "$VALUE" >/dev/null || fail "the session does not end"
{ eventually grep '^fenced [1-9]' "$A/.pact/session" && eventually mkdir "$A/anew"; } || fail "the mount has no new session"
check "the mount is reloaded" reloads_twice "$A"
echo >&3
wait $holder
check "the holder of the lost lock is still fenced" grep 'Stale file' "$WORK/fenced"
stop_mount "$A"

echo "# mounts that cannot be reloaded"
WITHIN=(prlimit --fsize=1000000)
mount_installed "$A" "$SERVERS"
WITHIN=()
check "a mount with ulimit -f needs a restart" refuses "$A" 3 'limit on the size of files'
stop_mount "$A"
stop_mount "$B"
stop_pactd
"$PROGRAM" "$SERVERS" "$A" -o "bg,op_timeout=1s,x-$WORK" 2>/dev/null
find_daemon "$A"
check "a mount that waits for its first replica refuses" refuses "$A" 1 'waits for a replica'
kill "${MOUNT_PIDS[$A]}"
eventually has_exited "${MOUNT_PIDS[$A]}" || fail "the mount does not end"

echo "# a host's own key, whose file is gone"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
install -D -m 600 "$KEYS/mount.key" "$WORK/host/mount.key"
echo "$SERVERS" >"$WORK/host/servers"
eventually "$PACT_BIN/pactctl" --config-dir "$WORK/host" host rekey --name web || fail "the host gets no key"
KEYS='' mount_installed "$A" "$SERVERS" -o "$PATIENT,key=$WORK/host/mount.key"
rm "$WORK/host/mount.key"
shows_release() { ctl hosts | grep -F " $1 "; }
check "pactctl hosts shows the release" eventually shows_release "$RELEASE"
install_program "$WORK/next"
check "the mount is reloaded" reload "$A"
check "pactctl hosts shows the new release" eventually shows_release "$NEXT_RELEASE"
stop_mount "$A"
finish
