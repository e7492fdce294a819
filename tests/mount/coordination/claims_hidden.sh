#!/bin/bash
# The mounts have pid namespaces of their own, so /proc hides all callers. A rename still has one winner, and watchers keep
# their events.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

claim() { python3 -B "$(dirname "$0")/claims.py" "$1" "$WORK/a" "$WORK/b" "$(repeated 2000)"; } # KIND

start_pactd
WITHIN=(unshare --pid --fork --kill-child)
for mnt in a b; do start_mount "$WORK/$mnt" -o session_timeout=300s,op_timeout=60s; done
for kind in files directories in_place links one_name cached; do check "each job has one winner: $kind" claim $kind; done
check "renames of two files to one name both succeed" claim crossing
check "a rename just after another host's reaches the file's watcher" claim watched
check "a caller that finds the new name early still gets the event of the move, and can watch the file" claim moved
check "a file that is opened just after its move stays current" claim opened
stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_pactd
finish
