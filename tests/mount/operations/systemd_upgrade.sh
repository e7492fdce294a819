#!/bin/bash
# The package of the last release on a host with real systemd, set up as its manual says. The host is upgraded, rolled
# back while state-version holds the ensemble, upgraded again and rebooted, as in UPGRADES in pactfs-operations(7).
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"

state_version() { on 1 pactctl -s 10.0.0.1:7181 --json status | sed -nE 's/.*"state_version":([0-9]+).*/\1/p'; }
runs_version() { [[ $(on 1 pactctl -s 10.0.0.1:7181 --json status) == *"\"version\":\"$1\""* ]]; }
state_version_is() { [[ $(state_version) == "$1" ]]; }
# Each step adds a line to a file, and must find the lines of all earlier steps.
check_step() {
    echo "$1" >>"$WORK/steps"
    check "$1, the application runs" eventually unit_is 1 app active
    check "$1, the mount takes a write" on 1 sh -c "echo $1 >>/mnt/pact/app/config"
    check "$1, no write is lost, and the .path unit works" eventually app_has 1 "$(<"$WORK/steps")"
}

prepare_with_old_package
new_host 1
cp "$WORK"/old/*.deb "$(disk 1)/root/old.deb"
boot 1
check "the earlier release is set up" on 1 sh -ec 'dpkg -i /root/old.deb
    pactctl keygen /etc/pactfs
    printf "id = 1\nensemble = 1=10.0.0.1:7281:7181\nkey = /etc/pactfs/replica.key\n" >>/etc/pactfs/pactd.conf
    echo PACTFS_SERVERS=10.0.0.1:7181 >/etc/pactfs/mount
    systemctl enable --now pactd pactfs@mnt-pact
    mkdir /mnt/pact/app
    touch /mnt/pact/app/config' || finish
add_application 1 2>/dev/null
check_step "before the upgrade"

held=$(state_version)
echo "state-version = $held" >>"$(disk 1)/etc/pactfs/pactd.conf"
cp "$(disk 1)/etc/pactfs/pactd.conf" "$WORK/pactd.conf"
check "the upgrade asks no question" on 1 dpkg -i /root/pactfs.deb </dev/null
check "the upgrade keeps the configuration" cmp "$WORK/pactd.conf" "$(disk 1)/etc/pactfs/pactd.conf"
check "the replica restarts" on 1 systemctl restart pactd
check "the new replica runs" eventually runs_version "$("$PACT_BIN/pactd" --version | cut -d " " -f 2)"
check_step "with the old mount"
check "the mount restarts" on 1 systemctl restart pactfs@mnt-pact
check_step "with the new mount"
check "the state version is held at $held" state_version_is "$held"

check "the rollback asks no question" on 1 dpkg -i /root/old.deb </dev/null
check "the replica restarts again" on 1 systemctl restart pactd
check_step "after the rollback"
check "the old replica runs" eventually runs_version "$("$RELEASED/pactd" --version | cut -d " " -f 2)"

check "the second upgrade works" on 1 dpkg -i /root/pactfs.deb </dev/null
on 1 sh -c "sed -i '/^state-version/d' /etc/pactfs/pactd.conf && systemctl restart pactd"
check "without the pin the state version is the newest" eventually state_version_is "$(newest_version)"
shut_down 1
boot 1
check_step "after a reboot"
check "the package is purged" on 1 dpkg --purge pactfs
check "no link and no configuration is left" test -z "$(find "$(disk 1)/etc"/{systemd,pactfs} -name 'pact*' ! -type d)"
finish
