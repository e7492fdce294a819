#!/bin/bash
# A leader with a slow disk resigns, and the status and the metrics name that disk. An ensemble whose disks are all slow
# elects a leader and keeps its sessions. If all disks hang, the monitors say so.
# Label: alone
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/disks.common
. "$(dirname "$0")/../support/disks.common"
installed curl || skip
installed jq || skip

declare -a HTTP
writes() { dd of="$WORK/m/file" conv=fsync status=none <<<text; }
has_resigned() { writes && follows "$slow"; }
status_names_disk() { writes && [[ $(ctl status) == *"the disk of replica $slow is slow"* ]]; }
metric_names_disk() { [[ $(curl -sS "http://127.0.0.1:${HTTP[$(leader)]}/metrics") == *"pactfs_member_slow{id=\"$slow\",part=\"disk\"} 1"* ]]; }
has_delay() { writes && ctl --json status | jq -e ".members[] | select(.id == $slow) | .delay_ms >= 100"; }
answers() { [[ $(curl -sS -m 10 -w ' %{http_code}' "http://127.0.0.1:${HTTP[$1]}/$2") == *"$3"* ]]; } # I PATH TEXT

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
slow_down 900ms "$slow"
check "the leader resigns" eventually has_resigned
check "the status names the disk" eventually status_names_disk
check "a metric names the disk" eventually metric_names_disk
check "the status shows the delay" eventually has_delay
check "the mount has kept its session" grep -qx "$session" "$WORK/m/.pact/session"

echo "# all remaining disks are slow"
last=$(leader)
other=$((6 - slow - last))
slow_down 900ms "$other"
check "the mount writes" writes
kill_replica "$last"
check "two slow replicas elect a leader" eventually leader_now
check "the mount writes again" eventually writes

speed_up "$slow" "$other"
check "the status no longer names a disk that has recovered" eventually not status_names_disk

echo "# all disks hang"
eventually all_follow || fail "nobody leads"
leader=$(leader)
slow_down $HANG "$slow" "$other"
ctl create /stuck '' >/dev/null 2>&1 &
check "the leader is not ready" eventually answers "$leader" ready $'no write ends\n 503'
check "the leader is still alive" answers "$leader" health ' 200'
check "a metric says so" answers "$leader" metrics $'\npactfs_stalled 1\n'
check "the status says so" grep "^replica $leader is stalled: no write ends" <(ctl status)
check "pactctl health says so" eventually not ctl health
speed_up "$slow" "$other"
check "the leader is ready again" eventually answers "$leader" ready $'ok\n 200'
check "the mount writes again" eventually writes
finish
