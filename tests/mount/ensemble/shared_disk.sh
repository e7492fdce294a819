#!/bin/bash
# Another program leaves a replica a little more space than a snapshot takes. The replica writes its snapshots early, and
# does not call its disk full. In an ensemble, each such moment would cost an election and the ZooKeeper clients' connections.
. "$(dirname "$0")/../support/lib.sh"

mkdir "$WORK/disk"
mount -t tmpfs -o size=100m none "$WORK/disk" || exit 1
MOUNT_PIDS["$WORK/disk"]='' # It is unmounted at exit.
DATA=$WORK/disk/data
start_pactd --log-level debug
head -c 1000000 /dev/urandom >"$WORK/value"
for i in {1..20}; do ctl create "/file$i" - <"$WORK/value" >/dev/null || fail "a file is not created"; done
eventually test -e "$DATA/log-0000000000000004" || fail "no segment is made ahead"
free_kib=$(df -k --output=avail "$WORK/disk" | tail -n 1)
fallocate -l $((free_kib - 30 * 1024))K "$WORK/disk/fill"

# A writer that outruns a snapshot may have to wait for it, so this one lets each snapshot end.
count() { grep -cE "$1" "$WORK/pactd.log"; }
snapshots_have_ended() { (($(count 'snapshot at .* begun') <= $(count 'snapshot at .* znodes|a snapshot failed'))); }
rewrite() { for i in {1..20}; do eventually snapshots_have_ended && ctl set "/file$i" - <"$WORK/value" || return; done; }
check "all files are written again" rewrite
check "the disk was never full" not grep 'the disk is full' "$WORK/pactd.log"
stop_pactd
finish
