#!/bin/bash
# The administrator can set a timeout for the calls of all FUSE mounts (Linux 6.15). The mount must survive a wait for a
# lock that is longer than this timeout. The kernel checks the timeout every 15 s.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"

setting=/proc/sys/fs/fuse/default_request_timeout
[[ -w $setting ]] || skip "this kernel has no $setting"
before=$(<$setting)
trap 'echo "$before" >$setting; cleanup' EXIT

start_pactd
echo 1 >$setting # The setting applies only to mounts that are made from now on.
start_mount "$WORK/mnt"
echo "$before" >$setting
start_mount "$WORK/other"
touch "$WORK/mnt/lock"
sync "$WORK/other"
exec 9<"$WORK/other/lock"
flock 9
flock "$WORK/mnt/lock" true &
waits=$!
sleep 40 # The kernel would end the mount after 15 to 30 s, and no event shows that it did not.
check "the mount is there" test -e "$WORK/mnt/lock"
flock -u 9
ended $waits "who waits for the lock"
pass "the lock is got"
exec 9<&-
stop_mount "$WORK/mnt"
stop_mount "$WORK/other"
stop_pactd
finish
