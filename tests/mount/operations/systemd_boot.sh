#!/bin/bash
# The package's units on hosts with real systemd. Host 1 has a replica and a mount, and host 2 has only a mount. Both run
# an application that requires the mount, and a .path unit that watches a file in it. The hosts boot in each order.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
mount_unit=pactfs@mnt-pact.service

# The application on each of these hosts runs, and its .path unit sees a change that the first host makes.
check_working() { # WHEN HOST...
    local h text="set at check $CHECKS"
    for h in "${@:2}"; do
        check "$1, the application runs on host $h" eventually unit_is "$h" app active
    done
    check "$1, host $2 can write" on "$2" sh -c "echo $text >/mnt/pact/app/config"
    for h in "${@:2}"; do
        check "$1, the .path unit of host $h sees the change" eventually app_has "$h" "$text"
        check "$1, the bare directory of host $h is empty" bare_directory_is_empty "$h"
        check "$1, host $h has one mount at /mnt/pact" test "$(on "$h" grep -c ' /mnt/pact ' /proc/mounts)" = 1
        check "$1, host $h has no ordering cycle" not journal "$h" --grep 'ordering cycle'
    done
}
mounted_as() { [[ $(on "$1" findmnt --noheadings --output FSTYPE /mnt/pact) == "$2" ]]; }
# The write either fails or waits for the tree.
write_early() { on "$1" timeout 1 touch /mnt/pact/early; }
failed_without_restart() { unit_is "$1" "$2" failed && [[ $(property "$1" "$2" NRestarts) == 0 ]]; }
started_at() { property "$1" "$2" ExecMainStartTimestampMonotonic; }
started_after() { (($(started_at "$1" "$2") > $3)); }

prepare_hosts
for h in 1 2; do
    new_host $h
    boot $h
    check "the package installs on host $h" on $h dpkg -i /root/pactfs.deb
done

echo "# permanent errors"
check "a replica without a configuration does not start" not on 1 systemctl start pactd
check "that replica is not restarted" failed_without_restart 1 pactd
check "the journal has the reason as an error" journal 1 --unit pactd --priority err --grep 'id is missing'
check "a mount without a configuration does not start" not on 2 systemctl start $mount_unit
check "that mount is not restarted" failed_without_restart 2 $mount_unit
on 1 pactctl keygen /etc/pactfs >/dev/null
printf 'id = 1\nensemble = 1=10.0.0.1:7281:7181\nkey = /etc/pactfs/replica.key\n' >>"$(disk 1)/etc/pactfs/pactd.conf"
on 1 systemd-run --quiet --unit other pactd --id 1 --data /run/other --ensemble 1=10.0.0.1:7281:7181 --key /etc/pactfs/replica.key
eventually journal 1 --unit other --grep 'serving on port' || fail "the other replica does not start"
check "a replica whose port is in use does not start" not on 1 systemctl enable --now pactd
first=$(started_at 1 pactd)
check "that replica is started again after a pause" eventually started_after 1 pactd "$first"
check "the pause lasts for seconds" started_after 1 pactd $((first + 4000000))
on 1 systemctl stop other
check "that replica starts when the port is free" eventually unit_is 1 pactd active
check "the journal has an event as information" journal 1 --unit pactd --priority info..info --grep ' info .*serving on port'
for h in 1 2; do echo 10.0.0.1:7181 | put $h /etc/pactfs/servers; done
on 2 sh -c 'pactctl keygen /root/foreign && cp /root/foreign/mount.key /etc/pactfs' >/dev/null
check "a mount with a foreign key does not start" not on 2 systemctl start $mount_unit
check "that mount is not restarted" failed_without_restart 2 $mount_unit
cp "$(disk 1)/etc/pactfs/mount.key" "$(disk 2)/etc/pactfs"

echo "# a running system"
for h in 1 2; do check "the mount starts on host $h" on $h systemctl enable --now $mount_unit; done
on 1 sh -c 'mkdir /mnt/pact/app && echo first >/mnt/pact/app/config'
for h in 1 2; do check "the application starts on host $h" add_application $h; done
check_working "after the setup" 1 2
check "the package keeps 24 hours of history" on 1 grep -qx 'history = 24h' /etc/pactfs/pactd.conf
echo PACTFS_OPTIONS=ro,root=/app | put 2 /etc/pactfs/mount@srv-app
check "a second mount starts with options of its own" on 2 systemctl start pactfs@srv-app
check "that mount has the option root" on 2 test -e /srv/app/config
check "that mount has the option ro" not on 2 touch /srv/app/new
check "the mount restarts" on 2 systemctl restart $mount_unit
check_working "after a restart of the mount" 1 2
for unit in pactd $mount_unit; do
    first=$(started_at 1 "$unit")
    on 1 systemctl kill --kill-who=main --signal=KILL "$unit"
    check "$unit comes back after it was killed" eventually started_after 1 "$unit" "$first"
    check "$unit is ready again" eventually unit_is 1 "$unit" active
done
check_working "after the kills" 2 1

echo "# a shutdown, and a boot with the replica first"
shut_down 2
on 1 rm -f /mnt/pact/app/host1
shut_down 1
boot 1
check_working "with the replica first" 1
check "the application could still write when its host shut down" on 1 test -s /mnt/pact/app/host1
check "the mount stopped before the replica" test "$(on 1 journalctl -q -b -1 -o cat --grep '^Stopp(ed|ing) pact' |
    grep -A 1 'Stopped pactfs@' | grep -c 'Stopping pactd')" = 1
boot 2
check_working "with the mount second" 1 2

echo "# a power failure, and a boot with the replica last"
put 2 /etc/systemd/system/slow-network.service <<'END_OF_UNIT'
[Unit]
Before=network-online.target
[Service]
Type=oneshot
ExecStart=sh -c 'until [ -e /run/online ]; do sleep 0.1; done'
[Install]
WantedBy=network-online.target
END_OF_UNIT
on 2 systemctl --quiet enable slow-network
sync -f "$(disk 2)"
cut_power 1 2
boot 2
eventually unit_is 2 slow-network activating || fail "host 2 does not wait for its network"
check "nothing can be written before the network is up" not write_early 2
on 2 touch /run/online
check "the mount is there before the replica" eventually mounted_as 2 fuse.pactfs
check "nothing can be written before the replica is up" not write_early 2
check "the mount's start outlasts op_timeout" not on 2 timeout 14 systemctl start $mount_unit
check "the mount is still starting" unit_is 2 $mount_unit activating
check "the application waits" unit_is 2 app inactive
boot 1
check_working "with the replica last" 1 2
check "the mount was started only once" test "$(property 2 $mount_unit NRestarts)" = 0
on 2 systemctl --quiet disable slow-network

echo "# a shutdown while the mount waits"
cut_power 1 2
boot 2
check "the mount waits again" eventually mounted_as 2 fuse.pactfs
shut_down 2
pass "the host shuts down"

echo "# a mount in /etc/fstab"
line=$(grep -h ' /mnt/pact fuse.pactfs ' "$(dirname "$0")/../../../docs/reference/pactfs.md" | sed 's/^[^ ]*/10.0.0.1:7181/')
for h in 1 2; do
    echo "$line" | put $h /etc/fstab
    rm "$(disk $h)/etc/systemd/system/multi-user.target.wants/$mount_unit"
    sed -i "s/$mount_unit/mnt-pact.mount/" "$(disk $h)/etc/systemd/system/app.service"
    sed -i '/^ExecStartPre/s/=/=-/' "$(disk $h)/etc/systemd/system/app.service"
done
boot 2
check "systemd answers while the mount has no replica" eventually unit_is 2 reload.path active
check "the mount from /etc/fstab is there" mounted_as 2 fuse.pactfs
boot 1
check_working "with /etc/fstab" 1 2

echo "# purge"
on 1 sh -c "systemctl stop app reload.path && umount /mnt/pact && rm /etc/fstab && systemctl daemon-reload"
check "the mount's unit is enabled again" on 1 systemctl enable --now $mount_unit
check "the package is purged" on 1 dpkg --purge pactfs
check "no link to a unit is left" test -z "$(find "$(disk 1)/etc/systemd" -name 'pact*')"
check "no process is left" not on 1 pgrep '^pact'
check "no mount is left" not on 1 mountpoint /mnt/pact
check "only the keys are left" test "$(on 1 ls /etc/pactfs | xargs)" = 'mount.key replica.key'
finish
