#!/bin/bash
# Three hosts with real systemd follow the manual. They are set up by hand with the package of 1.2.0, and are then upgraded.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

prepare_with_old_package
"$RELEASED/pactctl" keygen "$WORK/keys" >/dev/null
for h in 1 2 3; do
    new_host $h
    cp "$WORK"/old/*.deb "$(disk $h)/root/old.deb"
    boot $h
    check "host $h installs 1.2.0" on $h dpkg -i /root/old.deb
    cp -p "$WORK"/keys/*.key "$(disk $h)/etc/pactfs"
    printf '%s\n' "id = $h" 'key = /etc/pactfs/replica.key' \
        'ensemble = 1=10.0.0.1:7281:7181,2=10.0.0.2:7281:7181,3=10.0.0.3:7281:7181' >>"$(disk $h)/etc/pactfs/pactd.conf"
    follow $h cluster.md 'enable pactd'
done
for h in 1 2 3; do follow $h cluster.md 'enable pactfs@'; done
check "the cluster takes a write" on 1 mkdir -p /mnt/pact/web/before
survives_reboot "after the setup by hand" 1 2 3

echo "# the upgrade, in which host 1 is rolled back once"
upgrade() { # H PACKAGE
    check "host $1 installs $2" on "$1" dpkg -i "/root/$2"
    follow "$1" upgrade.md until
    check "host $1 writes" on "$1" mkdir '/mnt/pact/{seq}'
}
follow 1 upgrade.md 'pactctl backup'
for h in 1 2 3; do
    follow $h upgrade.md 'state-version ='
    upgrade $h pactfs.deb
done
for h in 1 2 3; do follow $h upgrade.md 'restart pactfs@'; done
follow 1 upgrade.md 'reload pactfs@'
upgrade 1 old.deb
check "the pin has allowed the rollback" status_has 1 'version 1.2.0, state version 15'
upgrade 1 pactfs.deb
for h in 1 2 3; do
    follow $h upgrade.md 'sed -i'
    follow $h upgrade.md until
done
check "the ensemble switches" eventually status_has 1 "state version $(newest_version)"
survives_reboot "after the upgrade" 1 2 3

echo "# units and keys"
follow 2 systemd.md PACTFS_OPTIONS
check "the second mount shows its directory" on 2 test -d /srv/web/before
{ example systemd.md Requires= && printf '[Service]\nType=oneshot\nExecStart=ls /mnt/pact/web\n'; } | put 3 /etc/systemd/system/app.service
check "a service starts the mount that it needs" on 3 sh -ec 'systemctl stop pactfs@mnt-pact; systemctl start app'
# The last host of a shutdown cannot close its session. A power failure leaves such a session in every run.
cut_power 3 && boot 3
check "host 3 mounts after a power failure" eventually unit_is 3 pactfs@mnt-pact active
rekey=$(example keys.md 'host rekey')
for h in 1 2 3; do check "host $h gets its own key" on $h sh -c "$(grep 'each host' <<<"$rekey")"; done
check "the shared key is retired" on 1 sh -c "$(grep once <<<"$rekey")"
check "the hosts still write" on 3 mkdir /mnt/pact/after
survives_reboot "after the change of keys" 1 2 3
finish
