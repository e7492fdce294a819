#!/bin/bash
# A child writes a file that its parent has open. See children.py.
# Label: reloading delays races
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_pactd
for host in a b; do start_mount "$WORK/$host" -o session_timeout=300s,commit=1h; done
play() { python3 -B "$(dirname "$0")/children.py" "$1" "$WORK/a" "$WORK/b"; }

check "the parent's close does not commit half of the child's version" play parent_closes
check "the parent's reader moves on once the parent has waited for the child" play parent_reads
for host in a b; do stop_mount "$WORK/$host"; done
stop_pactd
finish
