#!/bin/bash
# Three replicas and a further host follow the manual, with real systemd. They are set up by hand with the package of the last release.
# Under load, they are then upgraded, rolled back, and upgraded again.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

release_of() { "$1/pactd" --version | grep -m1 -oE '[0-9]+(\.[0-9]+){2}'; }

prepare_with_old_package
"$RELEASED/pactctl" keygen "$WORK/keys" >/dev/null
for h in 1 2 3 4; do
    new_host $h
    cp "$WORK"/old/*.deb "$(disk $h)/root/old.deb"
    boot $h
    check "host $h installs the last release" on $h dpkg -i /root/old.deb
    cp -p "$WORK"/keys/*.key "$(disk $h)/etc/pactfs"
    ((h < 4)) || continue
    printf '%s\n' "id = $h" 'key = /etc/pactfs/replica.key' \
        'ensemble = 1=10.0.0.1:7281:7181,2=10.0.0.2:7281:7181,3=10.0.0.3:7281:7181' >>"$(disk $h)/etc/pactfs/pactd.conf"
    follow $h by-hand.md 'enable pactd'
done
for h in 1 2 3 4; do follow $h by-hand.md 'enable pactfs@'; done
check "the cluster takes a write" on 1 mkdir -p /mnt/pact/web/before
survives_reboot "after the setup by hand" 1 2 3

echo "# the upgrade under load"
all_vote() { (($(on 1 pactctl status | grep -cE '^ +[0-9]+\*? +(leader|follower) ') == 3)); }
all_mounts_run() { for h in 1 2 3 4; do on "$h" grep -Fx "release $1" /mnt/pact/.pact/session || return; done; }
upgrade() {
    for h in 1 2 3 4; do
        check "host $h installs this release" on $h dpkg -i /root/pactfs.deb
        ((h == 4)) || follow $h upgrade.md 'upgrade replica'
        writer_goes_on "after host $h"
    done
    for h in 1 2 3 4; do follow $h upgrade.md 'upgrade mounts'; done
    check "all mounts run this release" all_mounts_run "$(release_of "$PACT_BIN")"
}
start_writer
on 2 systemd-run --quiet --unit holder flock /mnt/pact/lock sleep infinity
eventually is_locked 1 /mnt/pact/lock || fail "host 2 does not get the lock"
follow 1 upgrade.md 'pactctl backup'
for h in 1 2 3; do follow $h upgrade.md 'state-version ='; done
upgrade
writer_goes_on "after the reloads"
check "the lock has lasted" is_locked 1 /mnt/pact/lock
# shellcheck disable=SC2016  # This is a field of awk.
check "no write has failed" awk '$1 != NR { exit 1 }' "$(disk 4)/root/acknowledged"

echo "# the way back"
for h in 1 2 3 4; do
    check "host $h installs the last release again" on $h dpkg -i /root/old.deb
    ((h == 4)) || on $h systemctl restart pactd
    check "all voters lead or follow" eventually all_vote
done
for h in 1 2 3 4; do follow $h upgrade.md 'pactfs --reload'; done
for h in 1 2 3; do check "the pin has let replica $h go back" status_has $h "version $(release_of "$RELEASED"),"; done
check "all mounts run the last release" all_mounts_run "$(release_of "$RELEASED")"
writer_goes_on "after the rollback"
check "the lock has lasted through the rollback" is_locked 1 /mnt/pact/lock

echo "# the upgrade for good"
upgrade
for h in 1 2 3; do follow $h upgrade.md 'sed -i'; done
on 4 systemctl stop writer
on 1 sync /mnt/pact
check "no acknowledged write is lost" has_all_writes 1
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
for h in 1 2 3 4; do check "host $h gets its own key" on $h sh -c "$(grep 'each host' <<<"$rekey")"; done
check "the shared key is retired" on 1 sh -c "$(grep once <<<"$rekey")"
check "the hosts still write" on 3 mkdir /mnt/pact/after
survives_reboot "after the change of keys" 1 2 3
finish
