#!/bin/bash
# A session ends while a new worker is still restoring what the killed worker has left. All holders are fenced, also those
# that the new worker had not yet noted. The same holds if the new worker is killed too.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs resent_calls || skip

a=$WORK/a
says() { [[ $(tail -n 1 "$WORK/$1") == "$2" ]]; }

# A bystander borrows the locked descriptor of process PID, so that only the descriptor can be the reason for the error.
has_lost_lock() { # PID
    python3 -c 'import ctypes, os, sys
PIDFD_GETFD = 438
os.write(ctypes.CDLL(None).syscall(PIDFD_GETFD, os.pidfd_open(int(sys.argv[1])), 9, 0), b"x")' "$1" 2>"$WORK/error"
    grep 'Stale file handle' "$WORK/error"
}

# These end SESSION while WORKER hangs.
survives() { # SESSION WORKER
    ctl sessions end "$1" >/dev/null || fail "the session does not end"
    eventually grep -q 'the session was lost' "$a.log" || fail "the new worker does not notice the loss"
}

dies_before() {
    kill -STOP "$(mount_pid "$a")"
    kill -9 "$2"
    ctl sessions end "$1" >/dev/null || fail "the session does not end"
    kill -CONT "$(mount_pid "$a")"
}

dies_after() {
    survives "$@"
    eventually grep -q "opened by .*, pid $2," "$WORK/pactd.log" || fail "the new worker begins no session"
    kill -9 "$2"
}

# lose_while_restoring NAME COMMAND FATE: three processes run COMMAND with a name in the mount, and then keep changing the
# mount. FATE is one of the three functions above.
lose_while_restoring() {
    local name holders=() session tracer
    start_mount "$a" -o session_timeout=5s,lost=none
    for name in "$1"-{1..3}; do
        : >"$WORK/$name"
        (cd "$a" && exec setsid bash -c "$2 && exec \"\$0\" knock mkdir \"\$1.work\"" "$PACT_TESTS/owners" "$name") >>"$WORK/$name" &
        holders+=($!)
        eventually says "$name" OK || fail "$name holds nothing"
    done
    value_of "$a/.pact/session" session || fail "the mount names no session"
    session=$VALUE

    # The new worker hangs at its first look at a holder, until the tracer ends.
    : >"$WORK/strace"
    strace -f -o "$WORK/calls" -P "/proc/${holders[0]}/status" -P "/proc/${holders[1]}/status" -P "/proc/${holders[2]}/status" \
        -e trace=openat -e inject=openat:delay_enter=120s -p "$(mount_pid "$a")" 2>"$WORK/strace" &
    tracer=$!
    started "$WORK/strace" $tracer attached strace
    kill -STOP "${holders[@]}"
    kill -9 "$(worker_of "$(mount_pid "$a")")"
    eventually grep -q openat "$WORK/calls" || fail "the new worker looks at no holder"
    "$3" "$session" "$(worker_of "$(mount_pid "$a")")"
    kill_hard $tracer # At SIGTERM, strace can wait forever for a killed worker.

    kill -CONT "${holders[@]}"
    check "a bystander works in the next session" eventually mkdir "$a/after-$1"
    for name in "$1"-{1..3}; do check "$name is fenced" eventually says "$name" ESTALE; done
    check "nobody counts as a holder" grep -qx 'holders 0' "$a/.pact/session"
    [[ $1 != locker-* ]] || check "the descriptor has lost its lock" has_lost_lock "${holders[0]}"
    kill "${holders[@]}"
    wait "${holders[@]}"
    stop_mount "$a"
}

start_pactd
# shellcheck disable=SC2016  # The holder's shell expands the commands.
for fate in survives dies_before dies_after; do
    lose_while_restoring "owner-$fate" 'mkdir "{owner=$$}$1"' $fate
    ! needs process_identities || lose_while_restoring "locker-$fate" 'exec 9>>"$1" && flock 9' $fate
done
stop_pactd
finish
