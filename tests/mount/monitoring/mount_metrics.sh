#!/bin/bash
# The metrics in .pact/metrics follow the use of the mount, and Prometheus can parse them.
# Label: default
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

m=$WORK/m
metric() { awk -v name="pactfs_mount_$1" '$1 == name { print $2 }' "$m/.pact/metrics"; }
start_pactd
start_mount "$m"
mkdir "$m/first"
before=$(metric write_seconds_count)
mkdir "$m/second"
check "a change is counted" test "$(metric 'requests_total{kind="mkdir"}')" == 2
check "and the time that it took" test "$(metric write_seconds_count)" == $((before + 1))
check "the mount is connected" test "$(metric connected)" == 1
check "and has all that its replica has" eventually eval '[[ $(metric lag) == 0 ]]'
check "it knows names" test "$(metric names)" -ge 3
check "and takes memory" test "$(metric resident_bytes)" -gt 1000000
ls "$m/first/.pact/at/$(getfattr --only-values -n user.pact.czxid "$m/second")" || fail "it cannot be looked at"
check "a directory of the past is counted" test "$(metric past_directories)" == 1
check "each figure is explained" eval '! comm -23 <(sed -E "/^#/d; s/(_bucket|_sum|_count)?[ {].*//" "$m/.pact/metrics" | sort -u) \
    <(sed -nE "s/^# TYPE ([a-z_]+) .*/\1/p" "$m/.pact/metrics" | sort) | grep .'
if installed promtool; then
    check "Prometheus reads it" eval '[[ ! $(promtool check metrics <"$m/.pact/metrics" 2>&1) ]]'
fi

# This is the example of pactfs-operations(7).
to=$WORK/collected
mkdir "$to"
example monitoring.md node-exporter | sed "s,/mnt/pact,$m,; s,/var/lib/prometheus/node-exporter,$to," >"$WORK/collect"
check "its commands work" bash -e "$WORK/collect"
check "the collector has them" grep -q '^pactfs_mount_connected 1$' "$to/pactfs.prom"

stop_pactd
check "without a replica it is still read" eval '[[ $(metric connected) && ! $(metric lag) ]]'
start_pactd
stop_mount "$m"
stop_pactd
finish
