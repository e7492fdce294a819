#!/bin/bash
# Each part of a mount follows the changes that the mount has missed: a waiter gets its lock, a mapping shows the new content, and
# the kernel forgets old names. That holds after a reload, a takeover, a killed worker and a reconnect. It also holds for a change
# that arrives while a new worker restores its tables, and if no replica has the missed changes any more.
# Label: default essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/takeover.common
. "$(dirname "$0")/takeover.common"

# Each absence is a pair of functions. Between them, the mount at $A hears no change.
begin_by_reload() { install_program "$PACT_BIN/pactfs" && begin_reload "$A" start; }
end_by_reload() { continue_reload && install_program "$PACT_BIN/pactfs"; }

begin_by_takeover() { begin_takeover start; }
end_by_takeover() { local previous=$SERVING && thaw && serves "$NEW" && end_process "$previous"; }

begin_by_reconnect() { kill_replica 3; }
end_by_reconnect() { start_replica 3; }

begin_by_kill() { freeze "$SERVING" && kill -9 "$(pgrep -n -P "$SERVING")"; }
end_by_kill() { kill -CONT "$SERVING"; }

# A replica keeps the newest 65,536 changes.
begin_by_long_kill() { begin_by_kill; }
end_by_long_kill() {
    local i
    for i in {1..70}; do seq -f "set /noise %g" 1000 | ctl txn - >/dev/null || fail "transaction $i has failed"; done
    end_by_kill
}

# The new worker has read the waiter's lock from the tree when it first looks at that process. It hangs there.
begin_by_slow_restore() {
    : >"$WORK/strace"
    strace -f -o "$WORK/calls" -P "/proc/$WAITER/status" -e trace=openat -e inject=openat:delay_enter=120s -p "$SERVING" \
        2>"$WORK/strace" &
    TRACER=$!
    started "$WORK/strace" "$TRACER" attached strace
    reload "$A" &
    ASKER=$!
    eventually grep -q openat "$WORK/calls" || fail "the new worker does not look at the waiter"
}
end_by_slow_restore() { kill_hard "$TRACER" && wait "$ASKER"; }

# Prints "mapped", and ends when its mapping of the file begins with "new". Such a reader makes no call.
await_new_page() {
    exec python3 -uc 'import mmap, os, sys, time
page = mmap.mmap(os.open(sys.argv[1], os.O_RDONLY), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)
print("mapped", page[:3])
while page[:3] != b"new": time.sleep(0.01)' "$1"
}

miss_changes() { # ABSENCE
    local here=$A/$1 there=$B/$1 reader
    mkdir -p "$there/first"
    printf old >"$there/mapped"
    exec 5>>"$there/lock"
    flock 5
    sync "$A"
    flock "$here/lock" true 5>&- &
    WAITER=$!
    await_new_page "$here/mapped" >"$WORK/$1.page" 5>&- &
    reader=$!
    { eventually has_waiters "$here" 1 && eventually grep -q mapped "$WORK/$1.page" && [[ -d $here/first ]]; } || fail "$1: the programs do not begin"

    "begin_by_$1" 5>&-
    flock -u 5
    exec 5>&-
    printf new 1<>"$there/mapped"
    mv "$there/first" "$there/second"
    mv "$there/second" "$there/third"
    "end_by_$1" || fail "$1: the mount does not return"

    eventually sync "$A"
    check "$1: only the last name leads to the directory" test -d "$here/third" -a ! -e "$here/first" -a ! -e "$here/second"
    mv "$there/third" "$there/fourth"
    sync "$A"
    check "$1: that name ends with the next rename" test ! -e "$here/third"
    check "$1: the waiter gets its lock" eventually has_exited $WAITER || kill -9 $WAITER
    check "$1: and reports no error" wait $WAITER
    check "$1: the mapping shows the new content" eventually has_exited $reader || kill $reader
    wait $reader
}

start_ensemble 3
mount_at "$B" "127.0.0.1:${CLIENT_PORTS[1]}" -o "$PATIENT"
: >"$B/noise"
SERVERS=127.0.0.1:${CLIENT_PORTS[3]}
take_over || fail "the mount does not start"
for absence in reload takeover reconnect slow_restore; do miss_changes $absence; done
if needs resent_calls; then
    for absence in kill long_kill; do miss_changes $absence; done
fi
end_mount
stop_mount "$B"
finish
