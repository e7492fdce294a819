#!/bin/bash
# The whole of pactfs is killed and started again at the same place, 20 times, while programs look into the mount and write
# there, in this mount namespace and in two that have the mount from it: what is below never shows, nothing lands in it.
# In a namespace of its own, so that what is shared is so with those of the test only.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs mounting_beneath || skip "the kernel cannot mount beneath a mount, so what is below shows for a moment"

outer=$WORK/outer mnt=$WORK/outer/mnt rounds=20
mounted() { grep " $mnt " /proc/self/mounts; }

mkdir "$outer"
mount --bind "$outer" "$outer" || fail "nothing can be mounted"
mount --make-shared "$outer"
mkdir "$mnt"
: >"$mnt/below"
start_pactd
start_mount "$mnt" -o noexec,noatime,sync,dirsync
before=$(mounted)

cat >"$WORK/look" <<'END'
echo begun
until [[ -e $2/stop ]]; do
    [[ ! -e $1/below ]] || echo "what is below shows"
    : >"$1/landed"
done 2>/dev/null
test -e "$1/landed" && grep -c " $1 " /proc/self/mounts
END
bash "$WORK/look" "$mnt" "$WORK" >"$WORK/here.seen" &
lookers=($!)
for propagation in shared slave; do
    unshare -m --propagation $propagation bash "$WORK/look" "$mnt" "$WORK" >"$WORK/$propagation.seen" &
    lookers+=($!)
done
for looker in here shared slave; do
    eventually grep -q begun "$WORK/$looker.seen" || fail "nobody looks"
done
for ((round = 1; round <= rounds; round++)); do
    kill_hard "$(mount_pid "$mnt")"
    start_mount "$mnt" -o noexec,noatime,sync,dirsync
done
: >"$WORK/stop"
wait "${lookers[@]}"
for looker in here shared slave; do
    check "$looker: only the mounts were seen, and in the end one" test "$(uniq "$WORK/$looker.seen" | xargs)" == "begun 1"
done
check "it is mounted as it was" test "$(mounted)" == "$before"
stop_mount "$mnt"
check "nothing has landed below" test "$(ls "$mnt")" == below
umount "$outer"
stop_pactd
finish
