#!/bin/bash
# A leader with a slow disk resigns, and the status and the metrics name that disk. An ensemble whose disks are all slow
# elects a leader and keeps its sessions. strace delays the syncs.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
installed strace curl || skip

declare -a TRACERS HTTP
slow_down() { # REPLICA
    : >"$WORK/strace-$1"
    strace -f -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_exit=900ms -p "${REPLICA_PIDS[$1]}" 2>"$WORK/strace-$1" &
    TRACERS[$1]=$!
    started "$WORK/strace-$1" $! attached strace
}
speed_up() { kill "${TRACERS[$1]}" && wait "${TRACERS[$1]}"; }
writes() { dd of="$WORK/m/file" conv=fsync status=none <<<text; }
has_resigned() { writes && follows "$slow"; }
status_names_disk() { writes && [[ $(ctl status) == *"the disk of replica $slow is slow"* ]]; }
metric_names_disk() { [[ $(curl -sS "http://127.0.0.1:${HTTP[$(leader)]}/metrics") == *"pactfs_member_slow{id=\"$slow\",part=\"disk\"} 1"* ]]; }

start_ensemble 3
for i in 1 2 3; do
    stop_replica "$i"
    HTTP[i]=$(free_ports 1)
    start_replica "$i" --http "${HTTP[i]}"
    eventually all_follow || fail "replica $i does not follow"
done
start_mount "$WORK/m"
check "the mount writes" writes
session=$(grep '^session ' "$WORK/m/.pact/session")

echo "# the leader's disk is slow"
slow=$(leader)
slow_down "$slow"
check "the leader resigns" eventually has_resigned
check "the status names the disk" eventually status_names_disk
check "a metric names the disk" eventually metric_names_disk
check "the mount has kept its session" grep -qx "$session" "$WORK/m/.pact/session"

echo "# all remaining disks are slow"
last=$(leader)
other=$((6 - slow - last))
slow_down "$other"
check "the mount writes" writes
kill_replica "$last"
check "two slow replicas elect a leader" eventually leader_now
check "the mount writes again" eventually writes

speed_up "$slow"
speed_up "$other"
check "the status no longer names a disk that has recovered" eventually not status_names_disk
finish
