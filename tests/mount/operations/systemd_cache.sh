#!/bin/bash
# A host with real systemd boots while the only replica is down. Its mount has `cache=FILE`, so the application that requires
# the mount starts with the saved configuration. When the replica is back, a .path unit sees what has changed meanwhile.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
mount_unit=pactfs@mnt-pact.service cache=/var/cache/pactfs/mnt-pact

serves_copy() { on 2 grep -q '^cache_age_ms ' /mnt/pact/.pact/session; }
set_config() { on 1 sh -c "echo $1 >/mnt/pact/app/config"; }
# boots_in_outage WHEN OLD NEW: host 2 is off, and has saved the configuration OLD
boots_in_outage() {
    set_config "$3" || fail "host 1 cannot write"
    on 1 systemctl stop pactd
    boot 2
    check "$1, the application starts during the outage" eventually unit_is 2 app active
    check "$1, it has the saved configuration" app_has 2 "$2"
    check "$1, the mount shows the copy's age" serves_copy
    check "$1, the mount refuses changes" not on 2 touch /mnt/pact/app/new
    check "$1, the .path unit runs" eventually unit_is 2 reload.path active
    on 1 systemctl start pactd
    check "$1, the .path unit sees the difference when the replica is back" eventually app_has 2 "$3"
    check "$1, the mount accepts changes again" eventually on 2 touch /mnt/pact/app/new
    check "$1, the new configuration is saved" eventually on 2 grep -qa "$3" $cache
    check "$1, the bare directory is empty" bare_directory_is_empty 2
    eventually on 1 rm /mnt/pact/app/new || fail "host 1 does not write again"
}

prepare_hosts
for h in 1 2; do
    new_host $h
    boot $h
    on $h dpkg -i /root/pactfs.deb >/dev/null || fail "the package does not install on host $h"
    echo 10.0.0.1:7181 | put $h /etc/pactfs/servers
done
on 1 pactctl keygen /etc/pactfs >/dev/null
printf 'id = 1\nensemble = 1=10.0.0.1:7281:7181\nkey = /etc/pactfs/replica.key\n' >>"$(disk 1)/etc/pactfs/pactd.conf"
cp "$(disk 1)/etc/pactfs/mount.key" "$(disk 2)/etc/pactfs"
echo "PACTFS_OPTIONS=keep=/app,cache=$cache" | put 2 /etc/pactfs/mount@mnt-pact
on 1 systemctl --quiet enable --now pactd $mount_unit || fail "host 1 does not start"
on 1 mkdir /mnt/pact/app && set_config version-1
check "the mount starts on host 2" on 2 systemctl enable --now $mount_unit
check "the application starts on host 2" add_application 2
check "the configuration is saved" eventually on 2 grep -qa version-1 $cache

cut_power 2
boots_in_outage "after a power failure" version-1 version-2
check "the mount was started only once" test "$(property 2 $mount_unit NRestarts)" = 0
shut_down 2
boots_in_outage "after a shutdown" version-2 version-3

echo "# a mount in /etc/fstab"
shut_down 2
echo "10.0.0.1:7181 /mnt/pact fuse.pactfs _netdev,key=/etc/pactfs/mount.key,keep=/app,cache=$cache 0 0" | put 2 /etc/fstab
rm "$(disk 2)/etc/systemd/system/multi-user.target.wants/$mount_unit"
sed -i "s/$mount_unit/mnt-pact.mount/" "$(disk 2)/etc/systemd/system/app.service"
boots_in_outage "with /etc/fstab" version-3 version-4
finish
