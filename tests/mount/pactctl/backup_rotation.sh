#!/bin/bash
# backup --retain goes by what is inside the files.
# Label: essential
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
cd "$WORK" || exit 1
count() { find series -type f | wc -l; }
rotate() { ctl backup --retain 2 series &>>rotations; }
start_pactd
ctl create /precious x >/dev/null
rotate && rotate
old=(series/*)
truncate -s -9 "${old[1]}"
rotate
check "a damaged backup does not count" test -e "${old[0]}"
: >"${old[0]}.partial"
rotate &
check "two runs at once succeed" rotate
check "  both" wait $!
gives "two files stay, and none of a killed run" 2 count

old=(series/*)
stop_pactd
DATA=$WORK/founded start_pactd
for _ in 1 2 3 4; do rotate; done
check "a new cluster deletes no backup of the old one" ls "${old[@]}"
gives "  but rotates its own" 4 count
check "  and warns" grep -q 'no backups of this cluster' rotations
finish
