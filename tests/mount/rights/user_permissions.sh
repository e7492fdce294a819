#!/bin/bash
# On a mount made without root the kernel checks no permissions. The mount's own checks must answer as those of a local
# filesystem do, for example when a process creates a read-only file and then writes it. The calls are in
# user_permissions.py.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

USER_ID=65534
as_user() { setpriv --reuid=$USER_ID --regid=$USER_ID --clear-groups env XDG_RUNTIME_DIR="$WORK/home" "$@"; }
prepare() { # DIRECTORY
    install -d -o $USER_ID -g $USER_ID "$1"
    install -m 644 /dev/null "$1/theirs"
    install -m 666 /dev/null "$1/shared"
    install -m 4666 /dev/null "$1/setuid"
    install -o $USER_ID -g 0 /dev/null "$1/foreign-group"
    install -m 645 -o $USER_ID /bin/true "$1/others-run"
}

# The user needs the program, the calls, and a /dev/fuse with udev's usual mode.
chmod 755 "$WORK"
install -d -o $USER_ID -g $USER_ID "$WORK/home" "$WORK/home/mnt"
cp "$PACT_BIN/pactfs" "$(dirname "$0")/user_permissions.py" "$WORK/home"
mkdir "$WORK/local"
mount -t tmpfs local "$WORK/local" || fail "nothing can be mounted"
MOUNT_PIDS[$WORK/local]=''
mknod -m 666 "$WORK/local/fuse" c 10 229
mount --bind "$WORK/local/fuse" /dev/fuse

start_pactd
start_mount "$WORK/root"
prepare "$WORK/root/d"
prepare "$WORK/local/d"
as_user "$WORK/home/pactfs" "$SERVERS" "$WORK/home/mnt" -f 2>"$WORK/user.log" &
MOUNT_PIDS[$WORK/home/mnt]=$!
started "$WORK/user.log" $! 'the mount answers' "the user's mount"

features=()
! needs tmpfile || features=(tmpfile)
answers() { as_user python3 "$WORK/home/user_permissions.py" "$1" "${features[@]}" 2>&1; }
answers "$WORK/local/d" >"$WORK/wanted" || fail "locally: $(tail -n 3 "$WORK/wanted")"
answers "$WORK/home/mnt/d" >"$WORK/got"
if ! setfattr -n user.a "$WORK/local/d"; then
    leave_out "this kernel's tmpfs has no extended attributes"
    sed -i /setxattr/d "$WORK/wanted" "$WORK/got"
fi
check "$(wc -l <"$WORK/wanted") calls are answered as by tmpfs" diff "$WORK/wanted" "$WORK/got"

stop_mount "$WORK/home/mnt"
stop_mount "$WORK/root"
stop_pactd
finish
