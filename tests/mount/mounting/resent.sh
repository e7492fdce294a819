#!/bin/bash
# A call that changes a cached name gets ESTALE from the mount, and the kernel repeats the call once. If the worker is killed
# during that repetition, the next worker must complete the call. A second ESTALE would reach the program.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
a=$WORK/a

# The worker reads the caller's name just before it sends the request to a replica. strace kills the worker at that moment.
outlasts_kill() { # DIRECTORY COMMAND...
    local caller worker tracer
    (read -r <"$WORK/go" && cd "$a/$1" && stat ./* >/dev/null && exec "${@:2}") &
    caller=$! worker=$(worker_of "$(mount_pid "$a")")
    : >"$WORK/strace"
    strace -f -o /dev/null -P "/proc/$caller/comm" -e trace=openat -e inject=openat:signal=KILL -p "$worker" 2>"$WORK/strace" &
    tracer=$!
    started "$WORK/strace" $tracer attached strace
    echo >"$WORK/go"
    check "$1: the call succeeds" wait $caller
    check "$1: the worker was killed meanwhile" eventually has_exited "$worker"
    wait $tracer 2>/dev/null
}

installed strace || skip
strace -o /dev/null true || skip "strace cannot trace here"
needs resent_calls || skip
start_pactd
start_mount "$a"
mkdir -p "$a"/{rename,replace,unlink,link} "$a"/{rmdir,move}/x
touch "$a"/{rename,replace,unlink,link}/x "$a/replace/y"
stop_mount "$a"
start_mount "$a" # The kernel caches no name in a directory that this mount has just changed.
mkfifo "$WORK/go"

outlasts_kill rename mv -T x y
outlasts_kill replace mv -T x y
outlasts_kill move mv -T x y
outlasts_kill unlink unlink x
outlasts_kill rmdir rmdir x
outlasts_kill link link x y
check "each call has taken effect" test "$(cd "$a" && echo */*)" == "link/x link/y move/y rename/y replace/y"
stop_mount "$a"
stop_pactd
finish
