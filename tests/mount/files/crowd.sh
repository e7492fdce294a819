#!/bin/bash
# Processes on two hosts write, truncate and map the same files, under a quota that changes (crowd.py). Every call
# returns, and the hosts agree afterwards.
# Label: essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/a" -o commit=100ms
start_mount "$WORK/b" -o commit=0
crowd() { # DIRECTORY FIRST-SEED
    local pids=() pid i status=0 hosts=(a b)
    mkdir "$WORK/a/$1"
    sync "$WORK/b"
    for i in {0..5}; do
        timeout -s KILL 600 python3 "$(dirname "$0")/crowd.py" "$WORK/${hosts[i % 2]}/$1" $(($2 + 2 * i)) "$(repeated 10000)" &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || status=1; done
    return "$status"
}
agree() { sync "$WORK/a" "$WORK/b" && diff -r "$WORK/a" "$WORK/b"; }

check "all calls return" crowd plain $((2 * PACT_SEED - 2))
if needs shared_mappings; then
    check "also with mappings" crowd mapped $((2 * PACT_SEED - 1))
fi
check "both hosts show the same files" eventually agree

stop_mount "$WORK/b"
stop_mount "$WORK/a"
stop_pactd
finish
