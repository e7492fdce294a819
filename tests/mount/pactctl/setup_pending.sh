#!/bin/bash
# An interrupted join or host rekey leaves joining.key. The next command keeps that key, unless the key was revoked meanwhile.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit

joins() { on "$1" join --name "$1" - <invitation; }
rekeys() { on "$1" host rekey --name "$1"; }

# The host's disk has room for the new key, but not for the other files.
interrupt() { # COMMAND HOST FILE...
    mkdir "$2" && mount -t tmpfs -o "nr_blocks=$(($# - 1))" none "$2"
    MOUNT_PIDS[$WORK/$2]='' # It is unmounted at exit.
    (($# == 2)) || cp -p "${@:3}" "$2"
    on 1 invite --once >invitation
    check "the command fails on $2" not "$1" "$2"
    cp -p "$2/joining.key" pending
    check "  its pending key works" on 1 -k pending ls /
    mount -o remount,size=1m "$2"
}

repeat_both_ways() { # COMMAND FILE...
    interrupt "$1" "kept-$1" "${@:2}"
    check "the command is repeated" "$1" "kept-$1"
    check "  the host has the pending key" cmp pending "kept-$1/mount.key"
    interrupt "$1" "revoked-$1" "${@:2}"
    check "the host is revoked" on 1 host revoke "revoked-$1"
    on 1 invite --once >invitation
    check "the command is repeated" "$1" "revoked-$1"
    check "  the host's key works" on "revoked-$1" ls /
    exits 1 "the key does not match" on 1 -k pending ls /
}

found
check "the cluster knows invitations" eventually on 1 invitations
repeat_both_ways joins
repeat_both_ways rekeys 1/{mount.key,servers}
stop 1
finish
