#!/bin/bash
# A mount that has no replica yet (-o wait): its root answers, programs wait without blocking systemd, and nothing lands in
# the directory below. Programs that are named "systemd" stand in for systemd.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"

mnt=$WORK/mnt pactfs=$PACT_BIN/pactfs
mkdir "$mnt" "$WORK/stat" "$WORK/ls"
chmod 755 "$WORK"
ln -s "$(command -v stat)" "$WORK/stat/systemd"
ln -s "$(command -v ls)" "$WORK/ls/systemd"
is_mounted() { grep -q " $mnt fuse.pactfs " /proc/mounts; }
begin() { # OPTIONS [SERVERS]
    "$pactfs" -f "${2:-$SERVERS}" "$mnt" -o "$1" 2>"$mnt.log" &
    MOUNT_PIDS[$mnt]=$!
    eventually is_mounted || fail "it does not mount at once"
}
exits_with() { # STATUS COMMAND...
    local status=0
    timeout 60 "${@:2}" || status=$?
    ((status == $1))
}
finds_nothing() { timeout 20 "$@" 2>&1 | grep 'No such file'; [[ ${PIPESTATUS[1]} == 0 ]]; }
# systemd watches a directory on the way to its path for new names only.
watch_as_systemd() { # DIRECTORY: sets WATCHER
    : >"$WORK/watching"
    inotifywait -t 60 -e create -e moved_to "$1" >/dev/null 2>"$WORK/watching" &
    WATCHER=$!
    eventually grep -q established "$WORK/watching"
}

start_pactd
ctl mkdir -p /app/deep /secret
for name in app/config old from; do ctl create /$name value >/dev/null; done
stop_pactd

echo "# before any replica answers"
watch_as_systemd "$mnt"
begin wait,op_timeout=1s
check "a watcher of the covered directory gets an event" wait $WATCHER
check "stat of the root answers" timeout 20 stat "$mnt"
check "statfs of the root answers" timeout 20 stat -f "$mnt"
check "ls -ld of the root answers" timeout 20 ls -ld "$mnt"
check "the root can be watched" watch_as_systemd "$mnt"
check "a change of the root's attributes is refused" not timeout 20 chmod 700 "$mnt"
cat "$mnt/app/config" >"$WORK/read" &
reader=$!
(echo early >"$mnt/written") &
writer=$!
mkdir "$mnt/made" &
maker=$!
ln -s target "$mnt/app/link" &
linker=$!
rm "$mnt/old" &
remover=$!
mv "$mnt/from" "$mnt/to" &
mover=$!
for pid in $reader $writer $maker $linker $remover $mover; do eventually waits_in "$pid" request_wait_answer || fail "a call does not wait"; done
check "systemd's lookup of a name that a program waits for returns" finds_nothing "$WORK/stat/systemd" "$mnt/app/config"
check "systemd's listing returns" finds_nothing "$WORK/ls/systemd" "$mnt"
check "a program that waits can be killed" exits_with 124 timeout 0.2 cat "$mnt/app/config"
python3 -c 'import os, signal, sys
signal.signal(signal.SIGUSR1, lambda *_: os._exit(1))
os.stat(sys.argv[1])' "$mnt/app" &
patient=$!
eventually waits_in $patient request_wait_answer && kill -USR1 $patient && kill -9 $patient
check "a program can be killed after it has caught a signal" eventually not test -d "/proc/$patient/fd/0"
# shellcheck disable=SC2016  # The other shell expands it.
bash -c 'trap "touch \"\$1\"" EXIT; [[ -e $0 ]]' "$mnt/app" "$WORK/trapped" &
script=$!
eventually waits_in $script request_wait_answer && kill $script
check "SIGTERM ends the wait of a script that handles it" eventually test -e "$WORK/trapped"
check "the mount outlasts op_timeout" eventually grep -q "the mount at $mnt waits" "$mnt.log"
if needs resent_calls; then
    kill -9 "$(worker_of "$(mount_pid "$mnt")")"
    check "the root answers under a new worker" timeout 20 stat "$mnt"
fi

echo "# the replica comes"
start_pactd
ended $reader "the reader"
ended $writer "the writer"
ended $maker "mkdir"
ended $linker "ln"
ended $remover "rm"
ended $mover "mv"
check "the read that waited returns the content" grep -qx value "$WORK/read"
check "the write that waited reaches the tree" test "$(ctl get /written)" = early
check "systemd is told to look again" wait $WATCHER
check "systemd finds the name now" "$WORK/stat/systemd" "$mnt/app/config"
stop_mount "$mnt"
check "the directory below is empty" test -z "$(ls -A "$mnt")"

echo "# the real root's mode decides for a call that waited"
start_mount "$mnt"
chmod 700 "$mnt/secret"
stop_mount "$mnt"
stop_pactd
begin wait,root=/secret
setpriv --reuid 65534 ls "$mnt" 2>"$WORK/denied" &
lister=$!
eventually waits_in $lister request_wait_answer
start_pactd
wait $lister
check "another user cannot list a private root" grep -q 'Permission denied' "$WORK/denied"
stop_mount "$mnt"

echo "# an outage later"
ctl mkdir -p /app/deep/large/file{,{1..400}} # The mount gets the names in large, but not what is below them.
start_mount "$mnt" -o session_timeout=60s
stat "$mnt/app/deep" >/dev/null && sync "$mnt"
stop_pactd
watch_as_systemd "$mnt/app/deep/large"
check "systemd gets ENOENT in a directory that is not cached" finds_nothing "$WORK/stat/systemd" "$mnt/app/deep/large/file"
check "other programs get ETIMEDOUT there" grep 'timed out' <(stat "$mnt/app/deep/large/file/name" 2>&1)
start_pactd
check "systemd is told to look again after the outage" wait $WATCHER
stop_mount "$mnt"

echo "# starts that cannot succeed"
"$PACT_BIN/pactctl" keygen "$WORK" >/dev/null
check "a refused key gives status 3" exits_with 3 "$pactfs" "$SERVERS" "$mnt" -o "wait,key=$WORK/mount.key"
check "a missing root gives status 3" exits_with 3 "$pactfs" "$SERVERS" "$mnt" -o wait,root=/missing
check "a missing root gives status 1 with bg" exits_with 1 "$pactfs" "$SERVERS" "$mnt" -o bg,root=/missing
check "a missing file of servers gives status 2" exits_with 2 "$pactfs" "file:$WORK/missing" "$mnt" -o wait
check "failed starts leave no mount" not is_mounted
begin "wait,key=$WORK/mount.key" "$SERVERS,127.0.0.1:$(free_ports 1)"
check "a refusal is not final while a server is missing" eventually grep -q "key.*the mount at $mnt waits" "$mnt.log"
kill "$(mount_pid "$mnt")"
check "SIGTERM ends the wait with status 0" wait "$(mount_pid "$mnt")"
check "SIGTERM removes the mount" not is_mounted

echo "# a placeholder, a file of servers, and the service manager's socket"
stop_pactd
echo "$SERVERS" >"$WORK/servers"
mount -t tmpfs -o ro,mode=755 pactfs-placeholder "$mnt"
python3 -u -c 'import socket, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind(sys.argv[1])
while True: print(listener.recv(4096).decode())' "$WORK/notify" >"$WORK/notified" &
eventually test -S "$WORK/notify"
: >"$mnt.log"
journal=$(stat -c %d:%i "$mnt.log")
(NOTIFY_SOCKET=$WORK/notify JOURNAL_STREAM=$journal && SYSTEMD_EXEC_PID=$BASHPID &&
    export NOTIFY_SOCKET JOURNAL_STREAM SYSTEMD_EXEC_PID && exec "$pactfs" "file:$WORK/servers" "$mnt" -o wait,op_timeout=1s 2>"$mnt.log") &
MOUNT_PIDS[$mnt]=$!
check "the wait is logged as a warning" eventually grep -q '^<4>.*waits' "$mnt.log"
check "the service is not ready without a replica" not grep READY "$WORK/notified"
check "the placeholder is gone" not grep pactfs-placeholder /proc/mounts
start_pactd
check "the service becomes ready" eventually grep -qx READY=1 "$WORK/notified"
check "the start is logged as information" grep -q '^<6>.*the mount answers' "$mnt.log"
stop_mount "$mnt"

echo "# the command in the background"
stop_pactd
"$pactfs" "$SERVERS" "$mnt" -o wait 2>"$mnt.log" &
command=$!
MOUNT_PIDS[$mnt]=$command
eventually is_mounted
kill $command
check "ending the command that waits removes the mount" eventually not is_mounted
finish
