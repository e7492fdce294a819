#!/bin/bash
# Tests what remains of a killed writer's data, what readers on the writer's host see, and the option commit=0. The
# cases are in written_files.py.
# Label: default fast reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/slow" -o commit=1h # Nothing is committed by the clock, however slow the machine is.
start_mount "$WORK/plain"
start_mount "$WORK/through" -o commit=0
on() { python3 "$(dirname "$0")/written_files.py" "$2" "$WORK/$1" "$WORK/$3"; } # MOUNT CASE OTHER-MOUNT

echo "# a writer that is killed"
check "keeps what it wrote to job >log, whatever the signal" on slow crash_report plain
check "and to a log that it has opened itself" on slow own_log plain
check "and to a log that its parent had opened" on slow log_of_child plain
check "leaves the old state if it has written nothing" on slow silent plain

echo "# readers"
check "a parent reads what its child has written to a file that stays open" on slow parent_reads plain
check "a reader leaves the writer its first second" on plain reader_waits_for_whole slow
check "the second counts from the first write" on plain second_from_first_write slow
check "a reader at the end gets an append that has returned, and no end of file" on plain follows_appends slow

echo "# commit=0"
check "an open, a write, ftruncate and fallocate are committed when they return" on through write_through plain

stop_mount "$WORK/through"
stop_mount "$WORK/plain"
stop_mount "$WORK/slow"
stop_pactd
finish
