#!/bin/bash
# A session ends while the mount has no worker. The next worker fences each process that has inherited a locked file, and no
# process whose file only has the same inode number.
# This test runs without reloads, because it needs the pid of the worker from its start.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs resent_calls || skip

a=$WORK/a
says() { [[ $(tail -n 1 "$WORK/$1") == "$2" ]]; }

# shellcheck disable=SC2016  # The inner shell expands the command.
start_heir() {
    setsid bash -c 'exec 9>>"$1/lock" && flock 9 && { setsid "$0" knock mkdir "$1/heir" & echo $! >"$2"; }' \
        "$PACT_TESTS/owners" "$a" "$WORK/heir.pid" >"$WORK/heir"
    eventually says heir OK || fail "the heir does not work"
}

# No table of mounts lists the bystander's file, as none lists a pipe or an eventfd. A new tmpfs numbers its files from 2.
# shellcheck disable=SC2016  # The inner shell expands the command.
start_bystander() {
    mkdir "$WORK/detached"
    : >"$WORK/bystander"
    setsid unshare --mount bash -c 'mount -t tmpfs detached "$2" && eval touch "$2/{2..$3}" && exec 9<"$2/$3" && umount -l "$2" &&
        exec "$0" knock mkdir "$1/bystander"' "$PACT_TESTS/owners" "$a" "$WORK/detached" "$(stat -c %i "$a/lock")" >>"$WORK/bystander" &
    bystander=$!
    eventually says bystander OK || fail "the bystander does not work"
    [[ $(stat -Lc %i "/proc/$bystander/fd/9") == "$(stat -c %i "$a/lock")" ]] || fail "the two files have different inode numbers"
}

lose_without_worker() {
    value_of "$a/.pact/session" session || fail "the mount names no session"
    kill -STOP "$(mount_pid "$a")"
    kill -9 "$(worker_of "$(mount_pid "$a")")"
    ctl sessions end "$VALUE" >/dev/null || fail "the session does not end"
    kill -CONT "$(mount_pid "$a")"
    eventually mkdir "$a/next" || fail "the next session does not begin"
}

# A process that may still work removes its directory at once.
works() { eventually mkdir "$a/$1" && eventually test ! -e "$a/$1"; }

start_pactd
start_mount "$a" -o session_timeout=3s,lost=none
start_heir
start_bystander
lose_without_worker
check "the process that has inherited the lock is fenced" eventually says heir ESTALE
check "a process with the same inode number on another filesystem goes on" works bystander
kill -9 "$(<"$WORK/heir.pid")"
kill_hard "$bystander"
eventually test ! -e "/proc/$(<"$WORK/heir.pid")/fd/9"
stop_mount "$a"
stop_pactd
finish
