#!/bin/bash
# Real systemd runs the installed unit. Units that are ordered after it find the mount, and a killed mount comes back.
# systemd is process 1 in namespaces of its own, and has only the units that this test names.
. "$(dirname "$0")/../support/lib.sh"

prefix=$WORK/usr
echo "# installed"
check "cmake --install" flock "$PACT_BIN" cmake --install "$PACT_BIN" --prefix "$prefix"
unit=$prefix/lib/systemd/system/pactfs.service
check "the unit is a file to read" test "$(stat -c %a "$unit")" == 644
check "it names the program that was installed" grep -q "^ExecStart=$prefix/bin/pactfs " "$unit"
check "recipes are programs" test -x "$prefix/share/doc/pactfs/examples/queue-lock"

# Process 1 needs a control group that it may divide, and private copies of the directories that it writes to.
cat >"$WORK/boot" <<'END_OF_BOOT'
work=$1
mount -o remount,ro,bind /proc/sys 2>/dev/null || mount --bind -o ro /proc/sys /proc/sys || exit 1
for directory in /run /mnt /sys/fs/cgroup; do mount -t tmpfs none "$directory" || exit 1; done
mount -t cgroup2 none /sys/fs/cgroup && mount --bind "$work/etc" /etc && mkdir /mnt/pact || exit 1
export SYSTEMD_UNIT_PATH=$work/units container=other SYSTEMD_LOG_TARGET=console
exec systemd --system --unit=started.target
END_OF_BOOT

group='' system=''
boot() {
    mkdir "$WORK/cgroup" && mount -t cgroup2 none "$WORK/cgroup" && mkdir "$WORK/cgroup/pact-test-$$" || return 1
    group=$WORK/cgroup/pact-test-$$
    (
        echo "$BASHPID" >"$group/cgroup.procs" &&
            exec unshare --cgroup --mount --uts --ipc --pid --fork --kill-child --mount-proc bash "$WORK/boot" "$WORK"
    ) >"$WORK/systemd.log" 2>&1 </dev/null &
    system=$!
    eventually booted_or_ended && booted
}
inside() { nsenter -t "$(pgrep -P "$system")" --mount --pid --cgroup "$@"; }
booted() { inside systemctl show >/dev/null; }
booted_or_ended() { booted || ! kill -0 "$system"; }
shut_down() {
    [[ ! $system ]] || kill_hard "$system"
    [[ ! $group ]] || eventually find "$group" -depth -type d -exec rmdir {} +
    system='' group=''
    umount "$WORK/cgroup" 2>/dev/null
}
trap 'shut_down; cleanup' EXIT

echo "# as systemd runs it"
installed systemd || finish
mkdir "$WORK/units" "$WORK/etc" "$WORK/etc/pactfs"
cp /etc/{passwd,group,machine-id} "$WORK/etc"
"$PACT_BIN/pactctl" keygen "$WORK/etc/pactfs" || fail "keygen"
cp "$unit" "$WORK/units"
for target in sysinit basic shutdown network-online; do
    printf '[Unit]\nDefaultDependencies=no\n' >"$WORK/units/$target.target"
done
cat >"$WORK/units/started.target" <<'END'
[Unit]
DefaultDependencies=no
Wants=user.service
[Unit]
DefaultDependencies=no
Wants=user.service
END
cat >"$WORK/units/user.service" <<'END'
[Unit]
Requires=pactfs.service
After=pactfs.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mkdir /mnt/pact/made-at-once
END
start_pactd --key "$WORK/etc/pactfs/replica.key"
freeze "$PACTD_PID" # This delays the start of the mount.
echo "PACTFS_SERVERS=$SERVERS" >"$WORK/etc/pactfs/mount"
boot || { sed 's/^/# /' "$WORK/systemd.log" && leave_out "systemd cannot run in a namespace here" && finish; }

state() { inside systemctl show -P ActiveState "$1"; }
is() { [[ $(state "$1") == "$2" ]]; }
main_pid() { inside systemctl show -P MainPID pactfs; }
check "the unit is starting" eventually is pactfs activating
check "and who needs the mount waits" is user inactive
kill -CONT "$PACTD_PID"
check "then it runs" eventually is user active
check "and has found the mount" inside test -d /mnt/pact/made-at-once
check "the mount is what systemd takes for the service" grep -q "^$prefix/bin/pactfs " <(inside ps -o args= -p "$(main_pid)")
killed=$(main_pid)
inside kill -9 "$killed"
comes_back() { inside test -d /mnt/pact/made-at-once && [[ $(main_pid) != "$killed" ]] && is pactfs active; }
check "killed, it comes back" eventually comes_back
check "umount ends it for good" eval 'inside umount /mnt/pact && eventually is pactfs inactive'
check "it starts again" inside systemctl start pactfs
check "and answers when systemctl returns" inside test -d /mnt/pact/made-at-once
check "it stops" inside systemctl stop pactfs
check "only the placeholder is mounted then" test "$(inside findmnt -no SOURCE /mnt/pact)" = pactfs-placeholder
check "which takes no file" not inside touch /mnt/pact/lost
shut_down
stop_pactd
finish
