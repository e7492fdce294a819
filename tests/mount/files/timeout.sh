#!/bin/bash
# Where the administrator has set a timeout for calls of all FUSE mounts, a wait for a lock is longer than that, and the
# mount goes on. A kernel that has the setting (Linux 6.15) looks every 15 s.
. "$(dirname "$0")/../support/lib.sh"

setting=/proc/sys/fs/fuse/default_request_timeout
[[ -w $setting ]] || { echo "# skipped: this kernel has no $setting" && finish; }
before=$(<$setting)
trap 'echo "$before" >$setting; cleanup' EXIT

start_pactd
echo 1 >$setting # only a mount that is made now has it
start_mount "$WORK/mnt"
echo "$before" >$setting
start_mount "$WORK/other"
touch "$WORK/mnt/lock"
sync "$WORK/other"
exec 9<"$WORK/other/lock"
flock 9
flock "$WORK/mnt/lock" true &
waits=$!
sleep 40 # what would end the mount comes after 15 to 30 s, and nothing tells that it has not
check "the mount is there" test -e "$WORK/mnt/lock"
flock -u 9
ended $waits "who waits for the lock"
pass "the lock is got"
exec 9<&-
stop_mount "$WORK/mnt"
stop_mount "$WORK/other"
stop_pactd
finish
