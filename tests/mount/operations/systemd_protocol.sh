#!/bin/bash
# Three replicas and a further host with real systemd are upgraded from 1.7.0. They then end the old handshake as docs/upgrade.md
# says, and go back, while the host writes and holds a lock.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

old_hosts() { on 1 pactctl --json hosts | jq -r 'select(.old).name' | xargs; }
old_hosts_are() { [[ $(old_hosts) == "$*" ]]; }
old_pactctl_works() { on 4 /root/old/usr/bin/pactctl ls /; }
mount_is_strict() { on "$1" grep -qz ^PACTFS_MIN_PROTOCOL=3 "/proc/$(property "$1" pactfs@mnt-pact MainPID)/environ"; }
goes_on() { writer_goes_on "$1" && check "the lock has lasted $1" is_locked 1 /mnt/pact/lock; }

prepare_with_old_package 2d653258
for h in 1 2 3 4; do
    new_host $h
    cp "$WORK"/old/*.deb "$(disk $h)/root/old.deb"
    boot $h
    check "host $h installs 1.7.0" on $h dpkg -i /root/old.deb
done
on 4 dpkg -x /root/old.deb /root/old
check "the cluster is founded" found_cluster
check "a further host joins" eval 'on 1 pactctl invite --once | on 4 pactctl join -'
start_writer
hold_lock 4 /mnt/pact/lock || fail "host 4 does not get the lock"

echo "# the upgrade"
for h in 1 2 3; do follow $h upgrade.md 'state-version ='; done
for h in 1 2 3 4; do
    check "host $h installs this release" on $h dpkg -i /root/pactfs.deb
    ((h == 4)) || follow $h upgrade.md 'upgrade replica'
done
for h in 1 2 3; do follow $h upgrade.md 'upgrade mounts'; done
check "host 4 runs a new pactctl" on 4 pactctl create /new
check "the host that was not reloaded is marked" eventually old_hosts_are host4
follow 1 upgrade.md 'pactctl hosts'
follow 4 upgrade.md 'upgrade mounts'
check "no host is marked" eventually old_hosts_are
goes_on "after the upgrade"

echo "# the end of the old handshake"
check "an old pactctl works" old_pactctl_works
for h in 1 2 3; do follow $h upgrade.md 'min-protocol = 3'; done
check "an old pactctl is refused" not old_pactctl_works
check "the journal names its host" grep 'min-protocol = 3.*10.0.0.4' <(journal 1 --unit pactd)
follow 3 upgrade.md PACTFS_MIN_PROTOCOL=3
on 3 systemctl restart pactfs@mnt-pact
check "a restarted mount has the setting" mount_is_strict 3
check "that mount works" on 3 touch /mnt/pact/strict
goes_on "without the old handshake"

echo "# the way back"
follow 3 upgrade.md '/^PACTFS_MIN_PROTOCOL/d'
check "the mount has lost the setting" not mount_is_strict 3
for h in 1 2 3; do follow $h upgrade.md '/^min-protocol/d'; done
check "an old pactctl works again" old_pactctl_works
for h in 1 2 3 4; do
    check "host $h installs 1.7.0 again" on $h dpkg -i /root/old.deb
    ((h == 4)) || on $h systemctl restart pactd
    check "all voters lead or follow" eventually have_votes 1 2 3
done
for h in 1 2 3 4; do follow $h upgrade.md 'pactfs --reload'; done
check "host 4 runs 1.7.0" on 4 grep -x 'release 1.7.0' /mnt/pact/.pact/session
goes_on "after the rollback"
on 4 systemctl stop writer
on 1 sync /mnt/pact
# shellcheck disable=SC2016  # This is a field of awk.
check "no write has failed" awk '$1 != NR { exit 1 }' "$(disk 4)/root/acknowledged"
check "no acknowledged write is lost" has_all_writes 1
finish
