#!/bin/bash
# Mounting, unmounting, and everything around: lazily, twice, over something, with mounts inside, without root, in
# namespaces that share the mount or do not.
# In a namespace of its own, where everybody may open /dev/fuse, as udev would have it.
# Label: delays
# shellcheck disable=SC2016,SC2015  # what is given to `eval` expands there; `fail` ends the test
. "$(dirname "$0")/../support/lib.sh"
mknod -m 666 "$WORK/fuse" c 10 229 && mount --bind "$WORK/fuse" /dev/fuse || fail "/dev/fuse"

a=$WORK/a mnt=$WORK/mnt pactfs=$PACT_BIN/pactfs
# supervisors of mounts at a place
runs_at() { pgrep -f -x -- "$pactfs .* $1( .*)?" >/dev/null; }

chmod 755 "$WORK"
start_pactd
start_mount "$a"
echo content >"$a/file"
mkdir "$a/dir"

echo "# in the background it lets go of whoever started it"
mkdir "$WORK/captured"
check "what it says can be captured" test "$(timeout 20 "$pactfs" "$SERVERS" "$WORK/captured" 2>&1)" == ""
check "it is mounted" mountpoint -q "$WORK/captured"
captured=$(pgrep -f -x -- "$pactfs $SERVERS $WORK/captured")
shared_kb=$(awk '/^RssShmem/ { print $2 }' "/proc/$(worker_of "$captured")/status")
check "what it would leave to another worker takes no memory yet: $shared_kb kB" test "$shared_kb" -lt 1024
umount "$WORK/captured"
eventually has_exited "$captured"
check "a replica's directory may be given from here" eval '(cd "$WORK" && timeout 60 "$pactfs" embedded:here captured 2>&1)'
mkdir "$WORK/captured/once"
captured=$(pgrep -f -x -- "$pactfs embedded:here captured")
if needs resent_calls; then
    kill -9 "$(worker_of "$captured")"
    check "its next worker finds it" test -d "$WORK/captured/once" -a -d "$WORK/here"
fi
umount "$WORK/captured"
eventually has_exited "$captured"

echo "# an autofs at its place (x-systemd.automount) lets nobody pass but the process group of who mounts"
group_of() { ps -o pgid= -p "$(pgrep -f -- "^pactfs-worker $WORK/captured ")"; }
freeze "$PACTD_PID"
"$pactfs" "$SERVERS" "$WORK/captured" &
caller=$!
eventually group_of || fail "no worker begins"
check "it stays in that group until it has mounted" test "$(group_of)" == "$(ps -o pgid= -p $caller)"
kill -CONT "$PACTD_PID"
ended $caller "in the background pactfs"
check "and leaves it then" test "$(group_of)" != "$(ps -o pgid= -p $$)"
captured=$(pgrep -f -x -- "$pactfs $SERVERS $WORK/captured")
umount "$WORK/captured"
eventually has_exited "$captured"
timeout -k 1 60 "$PACT_TESTS/automount" "$WORK/captured" "$pactfs" "$SERVERS" "$WORK/captured" 2>"$WORK/said"
status=$?
if ((status == 77)); then
    leave_out "a mount that somebody waits for: $(<"$WORK/said")"
else
    check "who waits for the mount gets it" test $status == 0
    captured=$(pgrep -f -x -- "$pactfs $SERVERS $WORK/captured")
    umount "$WORK/captured" && umount "$WORK/captured"
    eventually has_exited "$captured"
fi

echo "# umount"
start_mount "$mnt"
exec 5<"$mnt/file"
check "a mount in use is busy" not umount "$mnt"
umount -l "$mnt"
check "unmounted lazily, it is out of sight" not mountpoint -q "$mnt"
check "what is open goes on" test "$(cat <&5)" == content
kill -0 "$(mount_pid "$mnt")" || fail "it has ended while it was in use"
exec 5<&-
ended "$(mount_pid "$mnt")" "with the last descriptor the mount"
unset "MOUNT_PIDS[$mnt]"
pass "and it ends with the last one"

echo "# every way to end it, while a program writes"
writes() { # PLACE: makes 1, 2, 3 … there as long as it can; prints the last one that was made
    local made=0
    while mkdir "$1/$((made + 1))" 2>/dev/null; do made=$((made + 1)) && echo $made >"$WORK/made"; done
    echo $made
}
for how in 'umount -l' 'fusermount3 -u -z' 'kill -TERM' 'kill -INT' 'kill -HUP'; do
    start_mount "$mnt"
    pid=$(mount_pid "$mnt") place=$mnt/written-${how// /}
    mkdir "$place" "$mnt/{ephemeral}held"
    rm -f "$WORK/made"
    writes "$place" >"$WORK/last" &
    writer=$!
    eventually test -s "$WORK/made"
    if [[ $how == kill* ]]; then $how "$pid"; else $how "$mnt"; fi
    ended "$pid" "$how: the mount"
    wait $writer
    unset "MOUNT_PIDS[$mnt]"
    sync "$a"
    check "$how: what was held is free at once" not test -e "$a/held"
    check "and all is there that was acknowledged" test "$(<"$WORK/last")" -gt 0 -a -d "$a/${place##*/}/$(<"$WORK/last")"
done

echo "# one that ends late"
start_mount "$mnt"
late=$(mount_pid "$mnt") device=$(stat -c %d "$mnt")
freeze "$PACTD_PID"
umount -l "$mnt"
kill "$late"
check "it waits for its session to be closed" kill -0 "$late"
mount_at "$mnt" "embedded:$WORK/next"
[[ $(stat -c %d "$mnt") == "$device" ]] || echo "# not with its device, which somebody else was given meanwhile"
check "the next one has its place" mountpoint -q "$mnt"
kill -CONT "$PACTD_PID"
ended "$late" "the first mount"
check "which it leaves alone" eval 'mountpoint -q "$mnt" && mkdir "$mnt/goes-on"'
stop_mount "$mnt"

echo "# on top"
mkdir -p "$mnt"
echo below >"$mnt/below"
start_mount "$mnt"
check "over a directory that is not empty: what was there is hidden" test -e "$mnt/file" -a ! -e "$mnt/below"
first=$(mount_pid "$mnt")
check "another on top of it" "$pactfs" "$SERVERS" "$mnt" -o op_timeout=9s
check "both are mounted" test "$(grep -c " $mnt fuse.pactfs " /proc/mounts)" == 2
check "the second answers" mkdir "$mnt/second"
umount "$mnt"
check "without it the first does" eventually test -d "$mnt/second"
MOUNT_PIDS[$mnt]=$first
stop_mount "$mnt"
check "below, all is as it was" test "$(ls "$mnt")" == below
rm "$mnt/below"

echo "# mounts inside"
start_mount "$mnt"
mount -t tmpfs none "$mnt/dir" || fail "nothing can be mounted inside"
echo inside >"$mnt/dir/inside"
check "a change of another host does not touch it" eval 'touch "$a/dir/outside" && sync "$mnt" && test -e "$mnt/dir/inside" -a ! -e "$mnt/dir/outside"'
check "the outer one is busy" not umount "$mnt"
! needs resent_calls || check "a killed worker does not touch it" eval 'kill -9 "$(worker_of "$(mount_pid "$mnt")")"; test -d "$mnt/second" -a -e "$mnt/dir/inside"'
umount "$mnt/dir" || fail "the inner one cannot be unmounted"
check "then it shows what is there" test -e "$mnt/dir/outside"
stop_mount "$mnt"

echo "# read-only"
announced() { # MNT NAME: whether a watcher there is told what another mount makes
    : >"$WORK/watch.log"
    timeout 60 inotifywait -q -e create "$1" >"$WORK/watch.log" 2>&1 &
    local watcher=$!
    for ((i = 0; i < 600; i++)); do
        mkdir "$a/$2-$i"
        sleep 0.1
        kill -0 "$watcher" 2>/dev/null || break
    done
    wait "$watcher" && grep "CREATE,ISDIR $2" "$WORK/watch.log"
}
start_mount "$mnt" -o ro
check "ro is what the table of mounts says" grep " $mnt fuse.pactfs ro," /proc/mounts
check "events come all the same" announced "$mnt" ro
stop_mount "$mnt"
start_mount "$mnt"
check "made so later, by mount -o remount,bind,ro" eval 'mount -o remount,bind,ro "$mnt" && not mkdir "$mnt/refused"'
if needs resent_calls; then
    kill -9 "$(worker_of "$(mount_pid "$mnt")")"
    check "the next worker announces, too" announced "$mnt" bind
fi
stop_mount "$mnt"
rmdir "$a"/{ro,bind}-*

echo "# namespaces"
start_mount "$mnt"
cat >"$WORK/container" <<'END'
test "$(cat "$1/file")" == content && mkdir "$1/made-$2" && touch "$1/shared-$2"
END
for propagation in private slave shared; do
    check "a mount namespace ($propagation) has the mount" unshare -m --propagation $propagation bash "$WORK/container" "$mnt" $propagation
    check "and it goes on here" test -d "$mnt/made-$propagation"
done
# A namespace that keeps a copy of its own: the mount lives in it.
mkfifo "$WORK/go"
unshare -m --propagation private bash -c 'echo there >"$2.there"; read -r <"$2"; cat "$1/file" >"$2.read"; umount "$1"' _ "$mnt" "$WORK/go" &
container=$!
eventually test -s "$WORK/go.there"
umount "$mnt"
kill -0 "$(mount_pid "$mnt")" || fail "the mount has ended, and a namespace has it still"
echo >"$WORK/go"
wait $container
check "unmounted here, it serves a namespace that has a copy" test "$(<"$WORK/go.read")" == content
ended "$(mount_pid "$mnt")" "with the last copy the mount"
unset "MOUNT_PIDS[$mnt]"
# One that follows us: what is mounted and unmounted here is so there.
mkdir -p "$WORK/outer"
mount --bind "$WORK/outer" "$WORK/outer" && mount --make-shared "$WORK/outer" && mkdir "$WORK/outer/mnt"
rm -f "$WORK/go.there"
unshare -m --propagation slave bash -c 'echo there >"$2.there"; read -r <"$2"; cat "$1/file" >"$2.read"' _ "$WORK/outer/mnt" "$WORK/go" &
container=$!
eventually test -s "$WORK/go.there"
start_mount "$WORK/outer/mnt"
echo >"$WORK/go"
wait $container
check "a container that was there before sees a mount made later" test "$(<"$WORK/go.read")" == content
stop_mount "$WORK/outer/mnt"
umount "$WORK/outer"

echo "# a mount table of a few lines"
cp "$pactfs" "$WORK/pactfs" # Its own file system may be unmounted next, and other users may not reach it.
pactfs=$WORK/pactfs
cat >"$WORK/bare" <<'END'
while read -r _ _ _ _ point _; do
    case $point in
        / | /proc | /dev | /dev/fuse | /run | /tmp) ;;
        *) umount -l "$point" ;;
    esac
done <<<"$(tac /proc/self/mountinfo)"
"$2" -f "$3" "$1" &
until mountpoint -q "$1"; do kill -0 $! && sleep 0.01 || exit; done
umount "$1" && wait $!
END
check "unmounted, it ends" timeout 60 unshare -m --propagation private bash "$WORK/bare" "$mnt" "$pactfs" "$SERVERS"

echo "# a user namespace"
check "mounted within, by its root" timeout 60 unshare -Urm bash -c \
    'mkdir -p "$1" && "$2" "$3" "$1" && test "$(cat "$1/file")" == content && mkdir "$1/userns" && umount "$1"' _ "$mnt" "$pactfs" "$SERVERS"
check "which the others see" eventually test -d "$a/userns"

echo "# without root"
home=$WORK/home
mkdir -m 700 "$home"
chmod 1777 "$a"
as_user() { setpriv --reuid=65534 --regid=65534 --clear-groups env HOME="$home" XDG_RUNTIME_DIR="$home" "$@"; }
mkdir "$home/mnt"
chown -R 65534:65534 "$home"
check "fusermount3 mounts" as_user timeout 60 "$pactfs" "$SERVERS" "$home/mnt"
check "it answers its user" as_user sh -c 'mkdir "$1/theirs" && echo x >"$1/theirs/file" && cat "$1/theirs/file"' _ "$home/mnt"
mkdir "$a/elsewhere"
for i in {1..100}; do echo "$i" >"$a/elsewhere/$i"; done
# shellcheck disable=SC2016 # the user's shell expands it
check "it is told only of what is used there" as_user bash -c 'cd "$1" && names() { sed -n "s/^names //p" .pact/session; }
    (($(names) < 50)) && [[ $(<elsewhere/100) == 100 ]] && (($(names) >= 100))' _ "$home/mnt"
check "nobody else, not even root" not ls "$home/mnt"
check "permissions hold" not as_user sh -c 'echo x >"$1/file"' _ "$home/mnt"
# shellcheck disable=SC2016 # the user's shell expands it
check "also for a removed file that is opened by its descriptor" as_user bash -ec 'cd "$1"
    echo kept >theirs/removed && chmod 400 theirs/removed && exec 3<theirs/removed && rm theirs/removed
    stat elsewhere/{1..100} >/dev/null # The mount remembers only the last lookups.
    [[ $(cat /proc/self/fd/3) == kept && $( (: >>/proc/self/fd/3) 2>&1) == *"Permission denied" ]]' _ "$home/mnt"
# No event makes the kernel look at its size here.
if needs shared_mappings; then
    check "a file that is mapped grows elsewhere" as_user python3 -c 'import mmap, os, sys
here, there = (mnt + "/theirs/mapped" for mnt in sys.argv[1:])
def write(content):
    with open(there, "wb") as file: file.write(content)
    mnt = os.open(sys.argv[1], os.O_RDONLY); os.fsync(mnt); os.close(mnt)
write(b"a" * 9000)
pages = mmap.mmap(os.open(here, os.O_RDONLY), 9000, prot=mmap.PROT_READ)
for size in 10, 0, 4097, 9000: # beyond its end it is SIGBUS
    write(b"b" * size)
    assert pages[:size] == b"b" * size
    os.stat(here)' "$home/mnt" "$a"
fi
supervisor=$(pgrep -f -x -- "$pactfs $SERVERS $home/mnt")
if needs resent_calls; then
    [[ ! $supervisor ]] || kill -9 "$(worker_of "$supervisor")"
    check "a killed worker comes back" as_user timeout 60 mkdir "$home/mnt/theirs/again"
fi
check "its user unmounts it" as_user fusermount3 -u "$home/mnt"
check "and it ends" eventually has_exited "$supervisor"
# Root may not look at a user's mount, so only the mount table shows whether that mount is there.
check "it mounts again" as_user timeout 60 "$pactfs" "$SERVERS" "$home/mnt"
check "and is in the mount table" grep -qF " $home/mnt " /proc/mounts
pkill -TERM -f -x -- "$pactfs $SERVERS $home/mnt"
check "SIGTERM ends it" eventually not runs_at "$home/mnt"
check "and unmounts as well" not grep -qF " $home/mnt " /proc/mounts
check "a dead one is mounted over" eval 'as_user timeout 60 "$pactfs" "$SERVERS" "$home/mnt" && pkill -KILL -f -x -- "$pactfs $SERVERS $home/mnt" && eventually not pgrep -f "^pactfs-worker $home/mnt" &&
    as_user timeout 60 "$pactfs" "$SERVERS" "$home/mnt" && as_user test -d "$home/mnt/theirs"'
as_user fusermount3 -u "$home/mnt"
check "and ends" eventually not runs_at "$home/mnt"
check "ro is shown there, too" eval 'as_user timeout 60 "$pactfs" "$SERVERS" "$home/mnt" -o ro && grep " $home/mnt fuse.pactfs ro," /proc/mounts && as_user fusermount3 -u "$home/mnt"'

echo "# /etc/fstab"
mount -t tmpfs none /usr/local/bin && cp "$pactfs" /usr/local/bin/ || fail "a place where mount(8) looks"
mkdir "$WORK/auto"
cat >"$WORK/fstab" <<END
$SERVERS $WORK/auto fuse.pactfs _netdev,nofail,noatime 0 0
$SERVERS $home/mnt fuse.pactfs noauto,user 0 0
END
mount --bind "$WORK/fstab" /etc/fstab || fail "/etc/fstab"
check "mount -a mounts" timeout 60 mount -a
check "and again does nothing" timeout 60 mount -a
check "one mount, and not what is noauto" test "$(grep -c "$WORK/.* fuse.pactfs .*noatime" /proc/mounts) $(grep -c " $home/mnt " /proc/mounts)" == "1 0"
check "remount is refused in a line" test "$(mount -o remount,noexec "$WORK/auto" 2>&1 | grep -c 'cannot be changed')" == 1
check "umount" umount "$WORK/auto"
check "with \`user\` anybody mounts it" as_user timeout 60 mount "$home/mnt"
check "and it is theirs" as_user test -d "$home/mnt/theirs"
check "nobody else unmounts it" not setpriv --reuid=65533 --regid=65533 --clear-groups umount "$home/mnt"
check "but they" as_user umount "$home/mnt"

echo "# a dead mount is started again, and its replica is slow to answer"
worker=$(worker_of "$(mount_pid "$a")")
kill_hard "$(mount_pid "$a")"
check "its worker goes with it" eventually has_exited "$worker"
freeze "$PACTD_PID"
"$PACT_BIN/pactfs" "$SERVERS" "$a" -f 2>"$WORK/again.log" &
MOUNT_PIDS[$a]=$!
begun() { worker_of "$(mount_pid "$a")" >/dev/null; }
check "it has begun" eventually begun
check "until it answers nothing can be written below" grep -q 'not connected' <(mkdir "$a/below" 2>&1)
kill -CONT "$PACTD_PID"
check "then it is the mount again" eventually test -d "$a/theirs"
stop_mount "$a"
check "there is nothing below" test -z "$(ls -A "$a")"
stop_pactd
finish
