#!/bin/bash
# A watcher on a copy of the mount in another mount namespace, as in a container, gets every event. That holds even
# after the original was unmounted. The mount ends with its last copy.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
a=$WORK/a b=$WORK/b

# watch_copy NAME: begins to watch a/file in a namespace of its own, and returns when it does; sets WATCHER
watch_copy() {
    : >"$WORK/$1.watching"
    unshare -m --propagation private inotifywait -m -e modify --format %e "$a/file" >"$WORK/$1" 2>"$WORK/$1.watching" &
    WATCHER=$!
    eventually grep -q 'Watches established' "$WORK/$1.watching" || fail "$1 does not watch"
}
# shellcheck disable=SC2317  # called by eventually
heard() { (($(wc -l <"$WORK/$1") >= $2)); } # NAME COUNT

# Makes one change at a time, and waits for its event.
hears_each() { # NAME COUNT
    local i before
    for ((i = 1; i <= $2; i++)); do
        before=$(wc -l <"$WORK/$1")
        echo "$1 $i" >"$b/file"
        PATIENCE=20 eventually heard "$1" $((before + 1)) || { echo "not change $i" && return 1; }
    done
}

start_pactd
start_mount "$a"
start_mount "$b"
echo 0 >"$b/file"
eventually test -s "$a/file"

watch_copy first
first=$WATCHER
watch_copy second
second=$WATCHER
check "a copy's watcher hears of each change" hears_each first 5
umount "$a" || fail "cannot unmount $a"
check "unmounted here, it still does" hears_each first 50
kill "$first"
wait "$first" 2>/dev/null
check "and so does another, when the first has ended" hears_each second 50
kill "$second"
wait "$second" 2>/dev/null
ended "$(mount_pid "$a")" "with the last copy the mount"
pass "with the last copy the mount ends"
unset "MOUNT_PIDS[$a]"
stop_mount "$b"
stop_pactd
finish
