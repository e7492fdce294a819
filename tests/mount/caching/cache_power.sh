#!/bin/bash
# `kill -9` and a power loss leave a whole copy in the file of `-o cache=FILE`, at each system call of a save.
#
# strace kills the worker as it enters the call. The file lies on an ext4 that orders no data before its metadata. The power
# loss is a copy of that file system's device, taken after the journal was committed: it lacks whatever was not synced.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
A=$WORK/a B=$WORK/b DISK=$WORK/disk

command -v strace >/dev/null || skip "there is no strace"
mkdir "$DISK" "$WORK/after"
truncate -s 16M "$WORK/image"
{ mkfs.ext4 -qF "$WORK/image" && mount -o loop,data=writeback,noauto_da_alloc "$WORK/image" "$DISK"; } 2>/dev/null ||
    skip "no ext4 can be mounted on a loop device"
trap 'umount -l "$DISK" "$WORK/after" 2>/dev/null; cleanup' EXIT

start_pactd
start_mount "$A"
mkdir "$A/conf"
head -c 300000 /dev/urandom >"$WORK/ballast" && cp "$WORK/ballast" "$A/conf"

saver_of() { grep -lx pact-saver /proc/"$1"/task/*/comm | cut -d/ -f5; }
# shows FILE VERSION: a mount that reaches no replica serves this version from the file
shows() {
    local mnt=$WORK/check status=0
    cp "$1" "$WORK/copy" && mkdir -p "$mnt" || return
    unshare --net "$PACT_BIN/pactfs" "$SERVERS" "$mnt" -o "cache=$WORK/copy,keep=/conf,op_timeout=1s" || return
    cmp "$mnt/conf/ballast" "$WORK/ballast" && diff "$mnt/conf/version" - <<<"$2" || status=1
    umount "$mnt" && return "$status"
}
shows_after_power_loss() { # VERSION
    local status=0
    touch "$DISK/other" && sync "$DISK/other" && cp "$WORK/image" "$WORK/image-after" || return
    mount -o loop "$WORK/image-after" "$WORK/after" || return
    shows "$WORK/after/cache" "$1" || status=1
    umount "$WORK/after" && return "$status"
}
is_saved() { grep -qa "$1" "$DISK/cache" && waits_in "$2" futex; }

# Each step is CALL:NUMBER:VERSION, with the version that the file has when the call is about to begin.
steps=(write:2:old fsync:1:old fsync:2:new)
[[ ! ${PACT_SOAK:-} ]] || steps+=(unlinkat:1:old openat:1:old write:1:old write:3:old '/^renameat:1:old' close:1:new)
for step in "${steps[@]}"; do
    IFS=: read -r call number version <<<"$step"
    echo "old $step" >"$A/conf/version"
    start_mount "$B" -o "cache=$DISK/cache,keep=/conf"
    supervisor=$(mount_pid "$B") worker=$(worker_of "$supervisor") saver=$(saver_of "$worker")
    eventually is_saved "old $step" "$worker/task/$saver" || fail "the first copy is not saved"
    freeze "$supervisor" # It would start a new worker, which would save again.
    : >"$WORK/strace"
    strace -o /dev/null -e "inject=$call:signal=KILL:when=$number" -p "$saver" 2>"$WORK/strace" &
    tracer=$!
    started "$WORK/strace" "$tracer" attached strace
    echo "new $step" >"$A/conf/version"
    eventually not test -e "/proc/$worker/task/$saver/fd/0" || fail "the worker is not killed at $call"
    kill_hard "$supervisor"
    wait "$tracer"
    umount -l "$B"
    unset "MOUNT_PIDS[$B]"
    check "kill -9 at $call $number leaves the $version copy" shows "$DISK/cache" "$version $step"
    check "so does a power loss" shows_after_power_loss "$version $step"
done
check "killed saves leave one temporary file at most" test "$(find "$DISK" -name 'cache.*' | wc -l)" -le 1

echo "# a full disk"
start_mount "$B" -o "cache=$DISK/cache,keep=/conf"
echo before-full >"$A/conf/version"
worker=$(worker_of "$(mount_pid "$B")")
eventually is_saved before-full "$worker/task/$(saver_of "$worker")" || fail "the copy is not saved"
cat /dev/zero >"$DISK/filler" 2>/dev/null
sync "$DISK/filler"
cat /dev/zero >>"$DISK/filler" 2>/dev/null
echo when-full >"$A/conf/version"
check "the mount says that the file falls behind" eventually grep -q 'cannot be written.*No space' "$B.log"
check "the old copy stays whole" shows "$DISK/cache" before-full
rm "$DISK/filler"
check "the file catches up when there is room" eventually grep -qa when-full "$DISK/cache"
stop_mount "$B"
stop_mount "$A"
stop_pactd
finish
