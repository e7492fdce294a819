#!/bin/bash
# The kernel never passes flock(2) of a directory on, so flock(1) must fail there. A lock on .pact/data excludes other hosts.
# Label: reloading
. "$(dirname "$0")/../support/lib.sh"
a=$WORK/a b=$WORK/b
start_pactd
start_mount "$a"
start_mount "$b"
mkdir "$a/reports"
sync "$b"
for directory in "$a/reports" "$a"; do
    check "flock(1) refuses ${directory#"$WORK"/}" grep 'No locks available' <(flock "$directory" touch "$WORK/ran" 2>&1)
done
check "the job has not run" test ! -e "$WORK/ran"
check "the log names the remedy" eventually grep -F '.pact/data' "$a.log"
check "that lock can be taken" flock "$a/reports/.pact/data" true
check "  and excludes another host" not flock "$a/reports/.pact/data" flock -n "$b/reports/.pact/data" true
# shellcheck disable=SC2016  # The inner shell expands the variable.
check "a job under a lock can list, open and sync a directory" flock "$a/lock" sh -c 'ls "$0" && sync "$0" && exec 9<"$0"' "$a/reports"
finish
