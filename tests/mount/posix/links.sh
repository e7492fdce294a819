#!/bin/bash
# A file with several hard links is the same file on all hosts, also after a restart. Unmodified programs that use
# link(2) to lock, deliver and copy work.
# Label: default fast essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

A=$WORK/a B=$WORK/b
links() { [[ $(stat -c %h "$1") == "$2" ]]; }
inode() { stat -c %i "$1"; }
# Runs the command once the other host shows all changes so far. The shell expands the arguments before that.
seen() { sync "$B" && "$@"; }
fails() { # ERROR COMMAND...
    local error=$1
    shift
    ! "$@" 2>"$WORK/error" && grep -q "$error" "$WORK/error"
}

start_ensemble 3
start_mount "$A"
new_host b
mount_on b
mkdir "$A/d" "$A/e"

echo "# one file by two names"
echo one >"$A/d/f"
ls "$B/d" "$B/e" >/dev/null
cat "$B/d/f" >/dev/null
check "ln" ln "$A/d/f" "$A/e/g"
check "two links here" links "$A/d/f" 2
check "and there" seen links "$B/d/f" 2
check "by both names" links "$B/e/g" 2
check "one inode on all hosts" test "$(inode "$A/d/f") $(inode "$A/e/g")" = "$(inode "$B/e/g") $(inode "$B/d/f")"
on b tee -a "$B/e/g" <<<two >/dev/null
sync "$A"
check "written by one name there, read by the other here" grep -qx two "$A/d/f"
chmod 600 "$A/e/g"
check "the mode, too" test "$(seen stat -c %a "$B/d/f")" = 600
check "-samefile finds both" test "$(find "$A" -samefile "$A/d/f" | wc -l)" = 2
exec 5<"$A/d/f"
check "the first name goes" on b rm "$B/d/f"
sync "$A"
check "one link is left" links "$A/e/g" 1
check "with its content" grep -qx two "$A/e/g"
check "a descriptor of the first name goes on" test "$(stat -Lc %h /dev/fd/5)" = 1
exec 5<&-
check "renamed" mv "$A/e/g" "$A/d/g"
check "linked again by the old name" ln "$A/d/g" "$A/d/f"
check "renamed onto each other: nothing, as POSIX has it" perl -e "exit !rename(shift, shift)" "$A/d/f" "$A/d/g"
check "both are there" links "$A/d/f" 2

echo "# refused"
check "a directory" fails "hard link not allowed for directory" ln "$A/d" "$A/x"
check "a name that exists" fails "File exists" ln -T "$A/d/g" "$A/e"
check "a control file" fails "Operation not permitted" ln "$A/d/.pact/stat" "$A/x"
check "into .pact" fails "Operation not permitted" ln "$A/d/g" "$A/d/.pact/x"
check "a token: the file lives as it does" fails "Invalid argument" ln "$A/d/g" "$A/{ephemeral}x"
check "another filesystem" fails "Invalid cross-device link" ln "$A/d/g" "$WORK/x"
ln -s nowhere "$A/symlink"
check "a symlink may" ln -P "$A/symlink" "$A/another"
check "and leads to the same" test "$(seen readlink "$B/another")" = nowhere

echo "# a file that is being written"
exec 5>"$A/new"
echo half >&5
check "is shown when it is linked" ln "$A/new" "$A/newer"
check "by both names" seen grep -qx half "$B/new" "$B/newer"
exec 5>&-
check "and is whole in the end" seen links "$B/newer" 2

echo "# what goes with its owner goes with all names"
bash -c 'echo $$ >"$1/{owner=$$}temporary" && ln "$1/temporary" "$1/lock" && rm "$1/temporary"; kill -9 $$' bash "$A"
check "a lock by link, left by who was killed" eventually not test -e "$A/lock"
check "there, too" eventually not test -e "$B/lock"

echo "# locks and deliveries, by the programs that do it so"
if installed dotlockfile; then # With -p, the other host would take the lock, because the pid means nothing there.
    check "dotlockfile" dotlockfile -r 0 "$A/box.lock"
    check "held, for the other host too" seen not on b dotlockfile -r 0 "$B/box.lock"
    check "unlocked" dotlockfile -u "$A/box.lock"
    check "free" seen on b dotlockfile -r 0 "$B/box.lock"
    on b dotlockfile -u "$B/box.lock"
fi
if installed lockfile-create; then
    check "lockfile-create" lockfile-create --retry 0 "$A/spool"
    check "held, for the other host too" seen not on b lockfile-create --retry 0 "$B/spool"
    check "lockfile-remove" lockfile-remove "$A/spool"
fi
mkdir -p "$A"/maildir/{tmp,new,cur} && sync "$B"
deliver() { echo "mail $1" >"$2/maildir/tmp/$1" && ln "$2/maildir/tmp/$1" "$2/maildir/new/$1" && rm "$2/maildir/tmp/$1"; }
for i in {1..10}; do
    deliver "$i.a" "$A" || fail "delivery $i"
    on b bash -c "$(declare -f deliver)"'; deliver "$@"' - "$i.b" "$B" || fail "delivery $i there"
done
sync "$A"
check "a maildir of two hosts" test "$(cat "$A"/maildir/new/* | sort -u | wc -l)" = 20
check "nothing is left in between" rmdir "$A/maildir/tmp"
if installed ssh-keygen; then
    ssh-keygen -q -t ed25519 -N '' -f "$WORK/key"
    for host in one two; do echo "$host $(cut -d' ' -f1,2 "$WORK/key.pub")"; done >"$A/known_hosts"
    check "ssh-keygen -R" ssh-keygen -R one -f "$A/known_hosts"
    check "takes one out, and keeps the old file" test "$(seen grep -c . "$B/known_hosts") $(grep -c . "$B/known_hosts.old")" = "1 2"
fi
check "cp -al" cp -al "$A/maildir" "$A/copy"
check "is the same files" links "$A/copy/new/1.a" 2
check "of which one can go" rm -r "$A/maildir"
check "the other stays" links "$A/copy/new/1.a" 1
if installed git; then
    export GIT_AUTHOR_NAME=n GIT_AUTHOR_EMAIL=e GIT_COMMITTER_NAME=n GIT_COMMITTER_EMAIL=e GIT_CONFIG_GLOBAL=/dev/null
    git init -q "$A/repository" && echo text >"$A/repository/file" && git -C "$A/repository" add file
    git -C "$A/repository" commit -qm first || fail "git commit"
    check "git clone --local" git clone -q --local "$A/repository" "$A/clone"
    check "shares the objects" test "$(find "$A/clone/.git/objects" -type f -links 2 | wc -l)" -ge 3
    check "which are whole" git -C "$A/clone" fsck --strict
fi

echo "# pactctl"
path=/copy/new/2.a
ln "$A$path" "$A/x"
links_by_ctl() { ctl --json stat "$1" | grep -q "\"links\":$2[,}]"; }
check "stat shows the links" links_by_ctl "$path" 2
check "rm of a name" ctl rm "$path"
check "takes that one away" links_by_ctl /x 1
ln "$A/x" "$A/copy/y"
check "rm -r" ctl rm -r /copy
check "does so, too" links_by_ctl /x 1

echo "# kept"
list() { (cd "$1" && find . -printf '%i %n %M %s %p\n' | LC_ALL=C sort -k5); }
sync "$A" && list "$A" >"$WORK/before"
check "the same on both hosts" diff "$WORK/before" <(seen list "$B")
check "on all replicas" eventually same_digests
for i in 1 2 3; do kill_replica $i; done
for i in 1 2 3; do start_replica $i; done
check "and after all of them were killed" eventually leader
eventually sync "$A" || fail "the first mount does not come back"
check "the same names and links" diff "$WORK/before" <(list "$A")
check "on all replicas" eventually same_digests
stop_reloads "$(mount_pid "$B")"
kill -9 "$(supervisor_on b)"
wait "$(mount_pid "$B")" 2>/dev/null
umount -l "$B"
mount_on b
check "in a mount that was killed and made again" diff "$WORK/before" <(list "$B")
stop_mount "$A"
stop_mount "$B"
stop_ensemble
finish
