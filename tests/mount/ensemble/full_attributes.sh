#!/bin/bash
# A replica gets out of a full disk although its snapshot is much larger than its files. The operator frees space for a
# segment of the log, but not for that snapshot. The log must get the space, or nobody could delete anything.
. "$(dirname "$0")/../support/lib.sh"
installed python3 || skip

mkdir "$WORK/disk"
mount -t tmpfs -o size=80m none "$WORK/disk" || exit 1
MOUNT_PIDS["$WORK/disk"]='' # It is unmounted at exit.
DATA=$WORK/disk/data
start_pactd
start_mount "$WORK/mnt"

# The estimate of a snapshot's size leaves out attributes, and these take 18 MB.
check "directories get large attributes" python3 - "$WORK/mnt/tagged" <<'PYTHON'
import os, sys
for number in range(300):
    path = f"{sys.argv[1]}/{number}"
    os.makedirs(path)
    os.setxattr(path, "user.tag", os.urandom(60000))
PYTHON
stop_mount "$WORK/mnt"

head -c 1000000 /dev/urandom >"$WORK/value"
ctl create /value x >/dev/null
cat /dev/zero >"$WORK/disk/fill" 2>/dev/null
is_full() { grep -q 'error the disk is full' "$WORK/pactd.log"; }
until is_full; do ctl set /value - <"$WORK/value" 2>/dev/null; done &
writer=$!
eventually is_full || fail "the disk does not become full"

truncate -s -12M "$WORK/disk/fill"
eventually grep -q 'has space again' "$WORK/pactd.log" || fail "the replica stays full with 12 MiB of free space"
wait $writer
check "the directories can be deleted" ctl rm -r /tagged
stop_pactd
start_pactd
check "they are gone after a restart" not ctl stat /tagged
check "the replica takes writes" ctl set /value after
stop_pactd
finish
