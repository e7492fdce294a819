#!/bin/bash
# A replica and a mount work while their log is a full pipe, and their lines arrive when the pipe is read again.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"

writes() { mountpoint -q "$mnt" && timeout -s KILL 30 mkdir -p "$mnt/$1"; }
arrives() { timeout 60 grep -q "$1" <&"$2"; }

mnt=$WORK/mnt
mkdir "$mnt"
mkfifo "$WORK/replica.pipe" "$WORK/mount.pipe"
exec 7<>"$WORK/replica.pipe" 8<>"$WORK/mount.pipe"
for pipe in replica mount; do
    yes '' | dd of="$WORK/$pipe.pipe" oflag=nonblock iflag=fullblock bs=4096 2>/dev/null
done

PORT=$(free_ports 2)
SERVERS=127.0.0.1:$PORT
"$PACT_BIN/pactd" --id 1 --data "$DATA" --ensemble "1=127.0.0.1:0:$PORT" --log-level debug --zookeeper $((PORT + 1)) 2>&7 &
PACTD_PID=$!
check "the replica serves" eventually ctl create -p /first x

"$PACT_BIN/pactfs" "$SERVERS" "$mnt" -f 2>&8 &
MOUNT_PIDS[$mnt]=$!
check "the mount serves" eventually writes second

for _ in {1..2500}; do printf 'connect\t%s\nclose\nconnect\t%s\n' $((PORT + 1)){,}; done | python3 "$(dirname "$0")/../zookeeper/zookeeper_client.py" >/dev/null
check "the replica's lines arrive" arrives 'serving on port' 7
cat <&7 >"$WORK/rest" &
logs_quote "$WORK/rest" 'lines are missing'
check "the mount's lines arrive" arrives 'the mount answers' 8
stop_mount "$mnt"
stop_pactd
finish
