#!/bin/bash
# A write with RWF_DSYNC is committed at once. syncfs(2) commits the writes of all processes, and reports a loss.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

a=$WORK/a b=$WORK/b
has() { sync "$b" && [[ $(<"$b/$1") == "$2" ]]; }
# The process that writes is no ancestor of sync(1), and keeps the file open.
begin_writer() { # NAME FLAGS
    python3 -uc 'import os, signal, sys
os.pwritev(os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_TRUNC), [b"new"], 0, getattr(os, sys.argv[2], 0))
print("written")
signal.pause()' "$a/$1" "$2" >"$WORK/$1" &
    writers+=($!)
    eventually test -s "$WORK/$1"
}
end_writers() { kill "${writers[@]}" && wait "${writers[@]}"; writers=(); }
gets_syncfs() { sync -f "$a" && grep -q '^syncfs [1-9]' "$a/.pact/calls"; }
writers=()

start_pactd
start_mount "$b"
start_mount "$a" -o commit=1h
begin_writer synced RWF_DSYNC
check "RWF_DSYNC commits" has synced new
end_writers

if ! gets_syncfs; then
    stop_mount "$a"
    cc -shared -fPIC -o "$WORK/as_block.so" "$(dirname "$0")/syncfs/as_block.c" || fail "as_block.c does not compile"
    truncate -s 1M "$WORK/disk"
    if grep -qw fuseblk /proc/filesystems && device=$(losetup --find --show "$WORK/disk"); then
        exec 9<"$device"
        losetup --detach "$device" # It stays until its last user has ended.
        # AddressSanitizer normally demands to be loaded first.
        ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0 BLOCK_DEVICE=$device LD_PRELOAD=$WORK/as_block.so \
            start_mount "$a" -o commit=1h
    fi
    gets_syncfs || { leave_out "this kernel does not pass on syncfs(2)" && finish; }
fi

echo old >"$a/rewritten"
echo old >"$a/emptied"
begin_writer rewritten NONE
begin_writer created NONE
exec 3>"$a/emptied"
check "a write stays buffered" has rewritten old
check "syncfs succeeds" sync -f "$a"
check "it has committed another process's rewrite" has rewritten new
check "  and its new file" has created new
check "a truncation without a write stays local" has emptied old
end_writers
exec 3>&-

mkdir "$a/small"
exec 3>"$a/small/file"
echo 'more than the quota allows' >&3
ctl quota /small bytes=10 nodes=0 || fail "the quota cannot be set"
exec 3>&-
check "syncfs reports a write that a close has lost" not sync -f "$a"
check "  but only once" sync -f "$a"

freeze "$PACTD_PID"
check "without buffered writes, syncfs needs no replica" timeout 60 sync -f "$a"
kill -CONT "$PACTD_PID"
finish
