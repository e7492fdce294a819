#!/bin/bash
# A truncation by O_TRUNC is committed with the file's next transaction. It survives if that transaction fails. A
# truncate(2) or utimes(2) changes staged writes only if it succeeds. The cases are in truncations.py.
# Label: fast reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

here=$(dirname "$0")
start_pactd
start_mount "$WORK/near" -o session_timeout=300s
python3 "$here/../support/slow_link.py" "$PORT" 1000000000 >"$WORK/relay" &
relay=$!
eventually test -s "$WORK/relay" || fail "the relay does not start"
mount_at "$WORK/far" "127.0.0.1:$(<"$WORK/relay")" -o commit=1h # Nothing is committed by the clock.
on() { python3 "$here/truncations.py" "$2" "$WORK/$1" "$WORK/near" "$relay"; } # MOUNT CASE

echo "# truncate(2)"
check "a refused truncate leaves the truncation by O_TRUNC" on far refused_truncate
check "a refused truncate leaves staged writes whole" on far refused_cut
check "a truncate cuts or grows staged writes up to the quota" on far accepted_cut
if needs shared_mappings; then
    check "a truncate cuts what another process has staged in a mapped file" on far mapped_cut
fi

echo "# utimes(2)"
check "a utimes by a stale path leaves the time of staged writes" on far refused_utimes
check "the current time replaces the time that staged writes were given" on far touched

echo "# a commit that carries a truncation"
check "a refused append leaves another descriptor's truncation" on far refused_append
check "a refused commit fails the close of each descriptor that has a part in it" on far close_waits
check "an append that waits behind it goes to the old content" on far third_waits
check "so does a truncate" on far truncate_waits
check "an accepted commit has the truncation before it, and only once" on far accepted_commit
check "a refused append that drops its own truncation fails the close" on far own_truncation
check "a new file stays after a refused append" on far new_file
check "an O_TRUNC by a stale path leaves the file that another process appends to" on far stale_path
stop_mount "$WORK/far"

# Runs a case in the background up to its pause, then the command, and then the rest of the case.
around() { # MOUNT CASE COMMAND...
    local pid
    mkfifo "$WORK/$2.in"
    on "$1" "$2" <>"$WORK/$2.in" >"$WORK/$2.out" 2>&1 &
    pid=$!
    eventually says_or_ended "$WORK/$2.out" "$pid" paused
    "${@:3}"
    echo 1<>"$WORK/$2.in"
    wait "$pid" || { cat "$WORK/$2.out" && false; }
}

echo "# a session that ends"
start_mount "$WORK/brief" -o session_timeout=1s
expire() {
    local worker
    worker=$(worker_of "$(mount_pid "$WORK/brief")")
    mkdir "$WORK/brief/{ephemeral}alive"
    sync "$WORK/near"
    freeze "$worker"
    eventually not test -e "$WORK/near/alive"
    kill -CONT "$worker"
    eventually mkdir "$WORK/brief/again"
}
check "a truncation from an earlier session is not carried" around brief lost_session expire
stop_mount "$WORK/brief"

echo "# an outage"
start_mount "$WORK/plain" -o outage_wait=2s
outage() {
    stop_pactd
    eventually grep 'Read-only file system' "$WORK/plain.log"
    echo 1<>"$WORK/outage.in"
    eventually grep -q refused "$WORK/outage.out"
    start_pactd
    eventually mkdir "$WORK/plain/back"
    eventually sync "$WORK/near"
}
check "truncations and times outlast an append and a periodic commit that fail" around plain outage outage

stop_mount "$WORK/plain"
stop_mount "$WORK/near"
stop_pactd
finish
