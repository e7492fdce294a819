#!/bin/bash
# Started with standard input, output and error closed, the programs open nothing in their place, where a later message
# would be written. pactctl fails when what it prints cannot be written. With too few files allowed each says so at once,
# and pactd when ZooKeeper's clients need more.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"

mnt=$WORK/mnt
mkdir "$mnt"
# has_null PID: what its descriptors 0, 1 and 2 are
has_null() { test "$(readlink "/proc/$1/fd/"{0,1,2} | tr '\n' ' ')" == "/dev/null /dev/null /dev/null "; }

port=$(free_ports 1)
"$PACT_BIN/pactd" --id 1 --data "$DATA" --ensemble "1=127.0.0.1:0:$port" <&- >&- 2>&- &
PACTD_PID=$!
SERVERS=127.0.0.1:$port
check "pactd serves" eventually ctl ls
check "with /dev/null in their place" has_null $PACTD_PID
"$PACT_BIN/pactfs" "$SERVERS" "$mnt" -f <&- >&- 2>&- &
MOUNT_PIDS[$mnt]=$!
check "pactfs mounts" eventually test -d "$mnt/.pact"
check "with /dev/null in their place" has_null "$(mount_pid "$mnt")"
check "its worker as well" has_null "$(worker_of "$(mount_pid "$mnt")")"
stop_mount "$mnt"
MOUNT_PIDS[$mnt]='' # to be unmounted at the end
check "and in the background" timeout 60 sh -c '"$@" <&- >&- 2>&-' - "$PACT_BIN/pactfs" "$SERVERS" "$mnt"
check "where it answers" test -d "$mnt/.pact"

# unheard COMMAND...: it says that its output cannot be written, with status 1
unheard() {
    local status=0
    timeout 60 "$PACT_BIN/pactctl" -s "$SERVERS" "$@" 2>"$WORK/err" <<<'create -s /n-' || status=$?
    ((status == 1)) && grep -qx 'pactctl: cannot write the output' "$WORK/err"
}
closed() { "$@" >&-; }
full() { "$@" >/dev/full; }
ctl create /file x >/dev/null
for words in --help --version status '--json status' ls 'stat /file' 'get /file' '--json set /file y' 'create -s /n-' \
    'create -e /gone' 'txn -' sync sessions digest; do
    # shellcheck disable=SC2086
    check "pactctl $words >&-" closed unheard $words
    # shellcheck disable=SC2086
    check "pactctl $words >/dev/full" full unheard $words
done
check "what prints nothing is done" closed ctl set /file z
check "a closed input is not an empty one" not ctl set /file - <&-
check "and changes nothing" test "$(ctl get /file)" == z
unheard watch >/dev/full &
watch=$!
eventually grep -q watching "$WORK/err"
ctl create /watched >/dev/null
check "watch ends with its output" wait $watch

# few NUMBER PROGRAM ARGUMENT...: it says that so many are not enough, with status 1
few() {
    local status=0
    (ulimit -n "$1" && exec timeout 60 "$PACT_BIN/$2" "${@:3}" 2>"$WORK/err") || status=$?
    ((status == 1)) && grep -qx "${2}: only $1 open files are allowed here (ulimit -Hn), and 128 are needed" "$WORK/err"
}
for number in 16 127; do
    check "pactd, $number files" few $number pactd --id 1 --data "$WORK/few" --ensemble 1=127.0.0.1:0:0
    check "pactfs" few $number pactfs "$SERVERS" "$WORK"
    check "pactfs, embedded" few $number pactfs "embedded:$WORK-few" "$WORK"
    check "pactctl" few $number pactctl -s "$SERVERS" ls
    check "pactctl status" few $number pactctl -s "$SERVERS" status
done
# allowed PID: how many it may have open, and what it starts after it
allowed() { awk '/^Max open files/ { print $4 }' "/proc/$1/limits"; }
umount "$mnt"
ulimit -Sn 64
start_mount "$mnt"
check "what serves the mount takes all that it can have" test "$(allowed "$(worker_of "$(mount_pid "$mnt")")")" == "$(ulimit -Hn)"
check "what starts other programs leaves it" test "$(allowed "$(mount_pid "$mnt")")" == 64

ulimit -Sn 256
zookeeper=$(free_ports 2)
(ulimit -n 128 && exec "$PACT_BIN/pactd" --id 1 --data "$WORK/clients" --ensemble "1=127.0.0.1:0:$((zookeeper + 1))" \
    --zookeeper "$zookeeper" 2>"$WORK/clients.log") &
served=$!
started "$WORK/clients.log" $served 'serving on port' pactd
for _ in {1..65}; do
    # shellcheck disable=SC2034  # it stays open
    exec {client}<>"/dev/tcp/127.0.0.1/$zookeeper"
done
check "pactd takes as many of ZooKeeper's clients as leaves files for others" eventually grep -q \
    "64 of ZooKeeper's clients are connected, and no more are taken: the limit of open files is too low" "$WORK/clients.log"
kill $served
ended $served pactd

finish
