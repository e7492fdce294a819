#!/bin/bash
# Mounts without privileges raise the same events for another host's changes as root's mount does: the mount of an
# ordinary user, of a user namespace and of a container with Docker's default capabilities.
# This test runs without reloads, because its mounts run in namespaces that the test makes by itself.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

USER_ID=65534 HOME=$WORK/home
MNT=$HOME/mnt
AS_USER=(setpriv --reuid="$USER_ID" --regid="$USER_ID" --clear-groups env XDG_RUNTIME_DIR="$HOME")
DOCKER=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot
DOCKER+=,+mknod,+audit_write,+setfcap,+sys_admin # No FUSE mount can be made without the last one.

# The user needs the programs, and a /dev/fuse with udev's usual mode.
chmod 755 "$WORK"
install -d -o $USER_ID -g $USER_ID "$HOME" "$MNT"
cp "$PACT_BIN/pactfs" "$PACT_TESTS/ghost_watch" "$HOME"
mkdir "$WORK/dev"
mount -t tmpfs dev "$WORK/dev" || fail "nothing can be mounted"
MOUNT_PIDS[$WORK/dev]=''
mknod -m 666 "$WORK/dev/fuse" c 10 229
mount --bind "$WORK/dev/fuse" /dev/fuse

# INSIDE runs a command where it can use the mount.
INSIDE=()
inside() { ${INSIDE[@]+"${INSIDE[@]}"} "$@"; }
shows() { inside grep -qx "$1" "$MNT/.pact/session"; }
settle() { inside sync "$MNT" && eventually shows 'events_pending 0'; }

mount_by() { # OPTIONS [COMMAND...]
    : >"$WORK/mount.log"
    "${@:2}" "$HOME/pactfs" "$SERVERS" "$MNT" -f -o "$1" 2>"$WORK/mount.log" &
    MOUNT_PIDS[$MNT]=$!
    started "$WORK/mount.log" $! 'the mount answers' "the mount by ${*:2}"
}

unmount_by() { # COMMAND...
    inside "$@" "$MNT" || fail "cannot unmount"
    ended "${MOUNT_PIDS[$MNT]}" "the mount"
    unset "MOUNT_PIDS[$MNT]"
}

watch_inside() { # PATH...
    : >"$WORK/watching.log"
    ${INSIDE[@]+"${INSIDE[@]}"} "$HOME/ghost_watch" -n "$@" >"$WORK/events" 2>"$WORK/watching.log" &
    WATCHER=$!
    started "$WORK/watching.log" "$WATCHER" ready "the watcher"
}

# All files belong to root, and an ordinary user may change none of them.
changes() {
    cat <<'END'
echo 2 >file
chmod 600 file
ln file sub/deep/link
echo 3 >sub/deep/link
mv file renamed
echo 1 >new; mv new replaced
ln -s renamed symlink
mkfifo fifo
mv sub moved; mkdir moved/deep/made
chmod 700 moved; rmdir moved/deep/made
echo x >.pact/data
rm moved/deep/link; rmdir moved/deep moved; mkdir moved
rm renamed
END
}

# Prints the events that the changes raise on the mount.
heard() {
    local change
    rm -rf "$A/d"
    mkdir -p "$A/d/sub/deep"
    echo 1 | tee "$A/d/file" >"$A/d/replaced"
    chown -R "${OWNER:-0:0}" "$A/d"
    settle
    watch_inside "$MNT"/d/{.,file,replaced,sub/deep,.pact/data}
    while read -r -d ';' change; do
        (cd "$A/d" && eval "$change") </dev/null
        settle
    done < <(changes | tr '\n' ';')
    eventually waits_in "$WATCHER" poll
    end_watch
    awk '{ print $2, $3, $5 }' "$WORK/events" | uniq
}

hears_all() { # WHO
    heard >"$WORK/heard"
    check "$1 hears the events of root's mount" diff "$WORK/expected" "$WORK/heard"
    check "$1 has no failed ghost" shows 'events_failed 0'
    check "$1 shows that events are not refused" shows 'events_refused 0'
}

start_pactd
start_mount "$A"
mount_by rw
heard >"$WORK/expected"
check "root's mount hears $(wc -l <"$WORK/expected") events" grep -qx '1 DELETE_SELF \.' "$WORK/expected"
unmount_by umount

mount_by rw setpriv --bounding-set="$DOCKER" --inh-caps=-all
hears_all "a container"
unmount_by umount

INSIDE=("${AS_USER[@]}")
mount_by rw "${AS_USER[@]}"
watch_inside "$MNT"
mkdir "$A/first"
check "a watch of the root hears a change before anything else has used the mount" eventually grep -q first "$WORK/events"
end_watch
hears_all "a user's mount"
mkdir -m 777 "$A/spool" && settle
read -r changes _ < <(inside /usr/bin/python3 - plain "$A/spool" "$MNT/spool" <"$(dirname "$0")/busy_writers.py")
check "it hears of 500 files beside a local writer" test -n "$changes"
timed check "during $changes local changes" test "$changes" -le 250
unmount_by fusermount3 -u

refuses() { [[ $(inside mkdir "$MNT/d/mine" 2>&1) == *'Read-only file system' ]]; }
is_read_only() { [[ $(inside findmnt -no VFS-OPTIONS "$MNT") == ro,* ]]; }
chmod 777 "$A/d"
mount_by ro "${AS_USER[@]}"
check "a user's mount with ro is read-only in the kernel" is_read_only
check "that mount shows that it raises no events" shows 'events_refused 1'
check "that mount logs once that it raises no events" test "$(grep -c 'no inotify events' "$WORK/mount.log")" == 1
unmount_by fusermount3 -u

mount_by ro,versions "${AS_USER[@]}"
check "a user's mount with versions refuses changes" refuses
watch_inside "$MNT/d" "$MNT/d/replaced"
echo 2 >"$A/d/replaced"
check "that mount raises events in a directory" eventually grep -q ' 0 CLOSE_WRITE 0 replaced' "$WORK/events"
check "that mount raises events for a file" eventually grep -q ' 1 CLOSE_WRITE' "$WORK/events"
end_watch
unmount_by fusermount3 -u

mount_in_namespace() { # OPTIONS
    mount_by "$1" "${AS_USER[@]}" unshare --user --map-root-user --mount
    INSIDE=("${AS_USER[@]}" nsenter --target "${MOUNT_PIDS[$MNT]}" --user --mount --preserve-credentials)
}
if "${AS_USER[@]}" unshare --user --map-root-user --mount true; then
    mount_by rw "${AS_USER[@]}"
    watch_inside "$MNT"
    mount -t tmpfs cover "$HOME"
    mkdir "$A/covered"
    check "a user's mount raises events while no path leads to it" eventually grep -q covered "$WORK/events"
    umount "$HOME"
    end_watch
    unmount_by fusermount3 -u

    mount_in_namespace rw
    OWNER=1234:1234 hears_all "a user namespace that does not map the files' owner"
    check "that owner still shows as unmapped" test "$(inside stat -c %u "$MNT/d")" == "$(</proc/sys/kernel/overflowuid)"
    unmount_by umount

    mount_in_namespace ro
    check "a user namespace's mount with ro is read-only in the kernel" is_read_only
    hears_all "a user namespace's mount with ro"
    unmount_by umount
else
    leave_out "users may not make user namespaces"
fi

stop_mount "$A"
stop_pactd
finish
