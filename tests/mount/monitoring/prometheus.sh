#!/bin/bash
# A real Prometheus scrapes three replicas and a mount with the files of examples/monitoring. Every query of the
# dashboard returns data, a healthy ensemble raises no alert, and real faults raise the alerts that name them.
# An alert counts as raised as soon as it is pending. alerts.sh tests how long each alert stays pending.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
sources=$(realpath "$(dirname "$0")/../../..")
"$sources/examples/packages" prometheus prometheus-node-exporter faketime curl || fail "the packages cannot be installed"
examples=$sources/examples/monitoring mnt=$WORK/mnt
port=$(free_ports 5) # This is Prometheus's port. Replica I has port + I, and the node exporter has port + 4.
export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0 # libfaketime is loaded first.

ask() { python3 "$(dirname "$0")/prometheus.py" "127.0.0.1:$port" "$@"; }
# A busy machine really is slow, so the alerts for that may be raised at any time.
raised_are() { diff <(printf '%s\n' "$@" | grep . | sort) <(ask alerts | grep -v '^PactfsSlow'); }
raises() { # NAME ALERT...
    eventually raised_are "${@:2}"
    check "$1" raised_are "${@:2}"
}
at() { echo "127.0.0.1:$((port + $1))"; }

start_member() {
    LD_PRELOAD=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit) FAKETIME_TIMESTAMP_FILE=$WORK/clock-$1 \
        FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 start_replica "$1" --http $((port + $1)) --silence 1000
}
set_clock() { echo "$2" >"$WORK/next" && mv "$WORK/next" "$WORK/clock-$1"; } # ID OFFSET

# Runs the command that pactfs-operations(7) gives for the node exporter.
copy_metrics() {
    local command
    command=$(grep '^cat /mnt/pact/.pact/metrics' "$sources/docs/monitoring.md") &&
        (cd "$WORK/textfiles" && eval "${command//\/mnt\/pact/$mnt}")
}

# --- the ensemble, the mount and Prometheus ---

# Each replica gets a filesystem of its own, so that the free space of this machine does not matter.
for id in 1 2 3; do
    mkdir "$WORK/data-$id"
    mount -t tmpfs -o size=200m none "$WORK/data-$id" || fail "a tmpfs cannot be mounted"
    MOUNT_PIDS[$WORK/data-$id]='' # It is unmounted at exit.
    set_clock $id +0
done
start_ensemble 3
stop_ensemble
for id in 1 2 3; do start_member $id; done
eventually all_follow || fail "the ensemble does not start"
start_mount "$mnt" -o session_timeout=60s

mkdir "$WORK/textfiles"
ctl backup --retain 1 --metrics "$WORK/textfiles/backup-pactfs.prom" "$WORK/backups" >/dev/null || fail "no backup"
cp "$examples/alerts.yml" "$WORK"
sed -E "s/15s/1s/; s/10.0.0.1:9100/$(at 4)/; s/10.0.0.1:7381/$(at 1)/; s/10.0.0.2:7381/$(at 2)/; s/10.0.0.3:7381/$(at 3)/" \
    "$examples/prometheus.yml" >"$WORK/prometheus.yml"
! grep -F 10.0.0. "$WORK/prometheus.yml" || fail "prometheus.yml has a target that this test does not replace"
prometheus-node-exporter --web.listen-address="$(at 4)" --collector.disable-defaults --collector.textfile \
    --collector.textfile.directory="$WORK/textfiles" 2>"$WORK/node-exporter.log" &
prometheus --config.file="$WORK/prometheus.yml" --storage.tsdb.path="$WORK/tsdb" --web.listen-address="$(at 0)" \
    2>"$WORK/prometheus.log" &

echo "# a healthy ensemble"
# The rates and quantiles need writes between two scrapes.
write_and_query() { date >"$mnt/file" && copy_metrics && ask dashboard "$examples/dashboard.json"; }
eventually write_and_query
check "every query of the dashboard returns data" write_and_query
check "every metric that the rules use exists" eventually ask rules
check "no alert is raised" raised_are
panel() { ask panel "$examples/dashboard.json" "$1"; }
check "the dashboard names the leader" test "$(panel Leader)" == "replica $(leader): 1"
check "the dashboard has the version" test "$(panel Version)" == "$(status_of 1 | grep -oP '"version":"\K[^"]+'): 3"
check "the dashboard has the cluster" test "$(panel Cluster)" == "$(status_of 1 | grep -oP '"cluster":"\K\w+'): 3"

echo "# faults"
follower=$(($(leader) % 3 + 1))
freeze "${REPLICA_PIDS[follower]}"
raises "a silent member is named" "PactfsMemberUnreachable $follower" "PactfsReplicaDown $(at $follower)"
check "the dashboard counts one unreachable member" test "$(panel 'Unreachable members')" == ': 1'
check "the member keeps one series on each replica" \
    test "$(ask value "count(count_over_time(pactfs_member_reachable{id=\"$follower\"}[1h]))")" == 3
kill -CONT "${REPLICA_PIDS[follower]}"
raises "the alerts end when the member answers again"

head -c 130M /dev/zero >"$WORK/data-2/ballast"
raises "a disk with little space is named" "PactfsDiskNearlyFull $(at 2)"
rm "$WORK/data-2/ballast"

set_clock 3 +30
raises "a wrong clock is named" "PactfsClockSkew 3"
set_clock 3 +0

touch -d '-10 minutes' "$WORK/textfiles/pactfs.prom"
raises "old metrics of a mount are noticed" "PactfsMountSilent $(at 4)"
copy_metrics

used=$(ask value 'max(pactfs_memory_used_bytes)')
check "the memory in use is plausible: $used bytes" test "$used" -gt 100000 -a "$used" -lt $((1 << 30))

head -c 900000 /dev/zero | ctl create /large - >/dev/null
ctl limits tree=1M >/dev/null
raises "a tree that is nearly full is noticed" PactfsTreeNearlyFull
check "a write beyond the limit is refused" not ctl create /larger - < <(head -c 900000 /dev/zero)
raises "the refused write is noticed" PactfsTreeNearlyFull PactfsTreeFull

check "a mount loses a write beyond the limit" not dd if=/dev/zero of="$mnt/file" bs=900000 count=1
copy_metrics
raises "the lost write is noticed" PactfsTreeNearlyFull PactfsTreeFull "PactfsWritesLost $(at 4)"

for id in 1 2 3; do kill_replica $id; done
is_disconnected() { copy_metrics && grep -qx 'pactfs_mount_connected 0' "$WORK/textfiles/pactfs.prom"; }
eventually is_disconnected
raises "the loss of all replicas is noticed" PactfsUnavailable "PactfsMountDisconnected $(at 4)" "PactfsWritesLost $(at 4)" \
    "PactfsReplicaDown $(at 1)" "PactfsReplicaDown $(at 2)" "PactfsReplicaDown $(at 3)"
check "the dashboard shows the outage" test "$(panel State)" == ': 0'
finish
