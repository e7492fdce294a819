#!/bin/bash
# sendfile(2) ends at the end of a file that another host has shortened, whoever looks at the attributes meanwhile. The kernel would
# otherwise pad the copy with zeros up to the old size (fs/mount/ops/common/fills.h).
# Label: essential threads reloading delays
# Also by name
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

ROUNDS=$((24 + $(repeated 200))) a=$WORK/a b=$WORK/b
start_pactd
start_mount "$a" -o session_timeout=60s
start_mount "$b" -o session_timeout=60s
chmod 755 "$WORK"
chmod 777 "$a"
cp "$(dirname "$0")/shortened_copies.py" "$WORK/"
run() { "${AS[@]}" python3 "$WORK/shortened_copies.py" "$1" "$a" "$b" "${@:2}"; }
copies() { run exact "$@"; } # COPIER POLLER ROUNDS [FILES]
AS=()

check "a second copy through one descriptor is exact while the path is polled" copies same path $ROUNDS
check "a copy through a new descriptor is exact while the path is polled" copies new path $ROUNDS
check "a copy is exact while a reader of the old version calls fstat" copies new old $ROUNDS
check "a copy through a writable descriptor is exact" copies writable path $ROUNDS
check "a copy through a hard link is exact" copies link path $ROUNDS
check "more copies at once than the mount has threads are exact" copies new path 8 8
timed check "a page fault keeps the private pages beyond the end" run faulting
stop_reloads
check "a copy is possible during a truncation" run truncating "$PACTD_PID"
AS=(setpriv --reuid 1234 --regid 1234 --clear-groups)
check "another user's copy is exact" copies new path $ROUNDS
timed check "no copy has waited in vain for the size" test "$(grep -c 'has not taken the size' "$a.log")" = 0

stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
