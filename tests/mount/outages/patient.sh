#!/bin/bash
# -o bg: without a replica the mount command returns after op_timeout, and calls to the mount wait until one answers.
# In a mount namespace of its own, for /etc/hosts.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"

mnt=$WORK/mnt pactfs=$PACT_BIN/pactfs
mkdir "$mnt"
begin() { timeout 60 "$pactfs" "$1" "$mnt" -o "bg,op_timeout=1s" >"$WORK/out" 2>&1; }
supervisor_at() { pgrep -f -x -- "$pactfs .* $mnt .*"; }
worker_at() { pgrep -f -- "^pactfs-worker $mnt "; }
is_mounted() { grep -q " $mnt fuse.pactfs " /proc/mounts; }
is_gone() { ! is_mounted && ! supervisor_at && ! worker_at; }

start_pactd
stop_pactd

echo "# nobody answers yet"
check "it returns" begin "$SERVERS"
check "and says that it waits" grep -qx "pactfs: $SERVERS: no replica can be reached; the mount at $mnt waits" "$WORK/out"
check "it is mounted" is_mounted
mkdir "$mnt/waited" &
waits=$!
check "a call waits" eventually waits_in $waits request_wait_answer
if needs resent_calls; then
    killed=$(worker_at)
    kill -9 "$killed"
    other_worker() { [[ $(worker_at) && $(worker_at) != "$killed" ]]; }
    check "another worker waits on" eventually other_worker
fi
start_pactd
ended $waits "mkdir"
check "then it is done" test -d "$mnt/waited"
umount "$mnt"
check "umount ends it" eventually is_gone

echo "# ended before anybody has answered"
stop_pactd
for how in "umount -l" "umount -f" "kill"; do
    begin "$SERVERS" || fail "it does not start again: $(<"$WORK/out")"
    if [[ $how == kill ]]; then kill "$(supervisor_at)"; else $how "$mnt"; fi
    check "$how ends it" eventually is_gone
done

echo "# a name that nobody knows yet"
cp /etc/hosts "$WORK/hosts"
mount --bind "$WORK/hosts" /etc/hosts || fail "/etc/hosts"
start_pactd
check "it returns" begin "replica.invalid:$PORT"
echo "127.0.0.1 replica.invalid" >>/etc/hosts
check "it goes on when the name is known" timeout 60 test -d "$mnt/waited"
umount "$mnt"
eventually is_gone

echo "# what waiting does not mend"
"$PACT_BIN/pactctl" keygen "$WORK" >/dev/null || fail "keygen"
check "a key that does not fit is refused" not timeout 60 "$pactfs" "$SERVERS" "$mnt" -o "bg,key=$WORK/mount.key"
check "and nothing is mounted" not is_mounted
stop_pactd
finish
