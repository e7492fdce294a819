#!/bin/bash
# backup --retain and --latest go by what is inside the files.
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

mkdir -p any/lost+found
check "an empty directory has no latest backup" not ctl backup --latest any
for name in z.backup y.backup 'the last'; do ctl backup "any/$name" >/dev/null; done
truncate -s -9 any/y.backup
echo text >any/README
ctl backup any/unfinished.partial >/dev/null
touch any/[yz].backup
latest() { ctl "$@" backup --latest any 2>>warnings; }
gives "the latest backup has the latest time inside" 'any/the last' latest
gives "  also as JSON" '{"file":"any/the last"}' latest --json
check "  and another file is named" grep -q 'README is no backup' warnings
: >any/copied.backup
check "a newer backup without a time is not passed over" not latest
touch -d yesterday any/copied.backup
check "  but an older one is" latest
truncate -s -9 'any/the last'
check "a damaged latest backup is not passed over" not latest
finish
