#!/bin/bash
# The mounts and the replica return the memory of removed files to the system.
# This test runs without reloads, because it measures the memory or the traffic of one worker.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

[[ ! ${PACT_SANITIZED:-} ]] || skip "a sanitizer's memory would be measured"
a=$WORK/a b=$WORK/b
takes_at_most() { awk -v mib="$1" '$1 == "RssAnon:" { exit $2 > mib * 1024 }' "/proc/$2/status"; } # MIB PID

start_pactd
for mnt in "$a" "$b"; do start_mount "$mnt" -o session_timeout=300s,op_timeout=60s; done
head -c 12M /dev/urandom >"$WORK/large"
# The small files stay, so that the freed memory is not at the end of a heap.
for i in {1..8}; do
    { cp "$WORK/large" "$a/large$i" && head -c 50K "$WORK/large" >"$a/small$i"; } || fail "file $i is not written"
    { sync "$b" && cmp "$WORK/large" "$b/large$i"; } || fail "file $i does not arrive"
done
check "the replica has grown" not takes_at_most 96 "$PACTD_PID"
rm "$a"/large*

check "the writer's mount shrinks" eventually takes_at_most 16 "$(worker_of "$(mount_pid "$a")")"
check "the reader's mount shrinks" eventually takes_at_most 16 "$(worker_of "$(mount_pid "$b")")"
check "the replica keeps little more than 64 MiB of its log" eventually takes_at_most 84 "$PACTD_PID"
stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
