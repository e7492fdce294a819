#!/bin/bash
# A rewrite of a large file sends only the blocks that have changed. It is still a whole rewrite: a reader keeps its
# version, and a write that another host makes in between leaves no trace.
# Label: default reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
A=$WORK/a B=$WORK/b

start_ensemble 1
start_mount "$A"
start_mount "$B"
head -c 900000 /dev/urandom >"$WORK/first"
variant() { cp "$WORK/first" "$WORK/$1" && printf %s "$1" | dd of="$WORK/$1" bs=1 seek="$2" conv=notrunc status=none; }
variant second 450000
variant by-a 100000
variant by-b 800000
cp "$WORK/first" "$A/file"
sync "$B"
cmp "$WORK/first" "$B/file" || fail "the file does not arrive"

logged() { sed -n 's/^wchar: //p' "/proc/${REPLICA_PIDS[1]}/io"; }
# Only a loaded file is sent in part. A reload may unload a file that the mount has merely written.
exec {loaded}<"$A/file"
cmp "$WORK/first" "$A/file" || fail "the file is not loaded"
exec {reader}<"$B/file"
dd bs=1000 count=1 status=none <&"$reader" >"$WORK/read"
before=$(logged)
cat "$WORK/second" >"$A/file"
check "the replica logs a small part of the file" test $(($(logged) - before)) -lt 100000
sync "$B"
check "another host gets the new content" cmp "$WORK/second" "$B/file"
cat <&"$reader" >>"$WORK/read"
exec {reader}<&- {loaded}<&-
check "a reader keeps the version that it has opened" cmp "$WORK/first" "$WORK/read"

# Both commits are made on the same content, and wait together for the stopped replica.
is_sent() { value_of "$1/.pact/session" in_flight && ((VALUE > 0)); }
is_one_of_both() { cmp -s "$WORK/by-a" "$WORK/result" || cmp "$WORK/by-b" "$WORK/result"; }
for round in 1 2 3; do
    cp "$WORK/first" "$A/file" && sync "$B" && cat "$A/file" "$B/file" >/dev/null
    freeze "${REPLICA_PIDS[1]}"
    cat "$WORK/by-a" >"$A/file" &
    one=$!
    cat "$WORK/by-b" >"$B/file" &
    other=$!
    for mnt in "$A" "$B"; do eventually is_sent "$mnt" || fail "a commit is not sent"; done
    kill -CONT "${REPLICA_PIDS[1]}"
    check "round $round: one of two rewrites at once succeeds" wait $one
    check "round $round: so does the other" wait $other
    ctl get /file >"$WORK/result"
    check "round $round: the file is one of the two" is_one_of_both
done

stop_mount "$A"
stop_mount "$B"
stop_ensemble
finish
