#!/bin/bash
# A fence judges the process that wrote the bytes, and not the one that opened or closes the file. See fence_writers.py.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

start_pactd
start_mount "$WORK/a" -o session_timeout=4s,commit=1h,lost=none
new_host b
mount_on b -o session_timeout=300s,lost=none
play() { python3 -B "$(dirname "$0")/fence_writers.py" "$1" "$WORK/a" "$WORK/b" "${@:2}"; }

for writer in lives ends; do check "an orphan's buffer is refused if its writer $writer" play orphan $writer; done
enter_host b
check "a job that has the lock again writes through its fenced parent's files" \
    play recovered "$(worker_of "$(mount_pid "$WORK/a")")" "${WITHIN[@]}"
stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_pactd
finish
