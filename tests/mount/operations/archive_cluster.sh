#!/bin/bash
# Hosts with real systemd follow the manual, with the archive. First an ensemble goes from the last release's package to the
# archive, one member at a time, under a writer. Then three new hosts found a cluster, free a stuck lock, and restore a backup.
# Label: costly downloads alone unsanitized
# Also after a change of: ^\.package/(install|prepare-host)$
# shellcheck disable=SC2016,SC2029 # The hosts' shells expand what they are given.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/../install/archive.common"

begin_host() { cp "$ARCHIVE" "$WORK"/old/*.deb "$(disk "$1")/root" && boot "$1"; }
make_archive "$WORK/unpacked"
prepare_with_old_package

echo "# from the last release's package"
for h in 1 2 3 4; do new_host $h && begin_host $h; done
for h in 1 2 3; do follow $h install.md 'apt-get install'; done
check "the last release makes a cluster" found_cluster || finish
check "the installer refuses the package's files" grep 'belongs to a package' <(ssh a "$(example install.md 'tar -xf') --prefix /usr" 2>&1)
check "a host installs the archive under another prefix" ssh d "$(example install.md 'tar -xf') --prefix '/opt/a prefix'"
check "the installer has started nothing" not on 4 pgrep ^pact
check "that host joins" on 4 '/opt/a prefix/bin/pactctl' join - < <(ssh a pactctl invite --once) || finish
start_writer || fail "the writer does not start"
follow 1 upgrade.md 'pactctl backup'
for h in 1 2 3; do
    follow $h upgrade.md 'state-version ='
    follow $h upgrade.md 'dpkg --remove'
    follow $h install.md 'tar -xf'
    follow $h upgrade.md 'enable --now'
    check "a later purge keeps the data of host $h" on $h sh -c 'dpkg --purge pactfs && test -e /var/lib/pactfs/lock -a -e /etc/pactfs/servers'
    follow $h upgrade.md 'upgrade replica'
    check "host $h runs the archive's replica" on $h sh -c 'grep -q /usr/local/lib/pactfs/ /proc/$(pgrep -x pactd)/maps'
    writer_goes_on "after host $h"
done
for h in 1 2 3; do follow $h upgrade.md 'sed -i'; done
check "the ensemble switches" eventually status_has 1 "state version $(newest_version)"
writer_goes_on "after the switch"
on 4 systemctl stop writer
survives_reboot "after the upgrade" 1 2 3 4
check "after a reboot, all $(acknowledged) acknowledged writes are there" eventually has_all_writes 1
uninstall=('/opt/a prefix/lib/pactfs/install' --uninstall)
check "a host that runs pactfs does not uninstall" not on 4 "${uninstall[@]}"
check "that host leaves" on 4 '/opt/a prefix/bin/pactctl' leave
check "that host uninstalls" on 4 "${uninstall[@]}"

echo "# three new hosts"
cut_power 1 2 3 4
for h in 1 2 3; do
    reinstall_host $h
    begin_host $h
    follow $h install.md 'tar -xf'
done
check "the archive makes a cluster" found_cluster || finish
typed() { on "$1" bash -ec "$(example "$2" "$3" | sed -n 's/^\$ //p')" </dev/null; } # H PAGE TEXT
check "a lock is taken by mkdir" on 2 sh -c "$("$(dirname "$0")/../locks/fair_script")" sh /mnt/pact/locks/backup true
check "the recipe takes that lock" typed 3 locks.md 'backup ls'
check "a stuck lock is freed" typed 2 recovery.md 'mkdir /mnt/pact/lock;'
check "its entry is gone" on 1 sh -c 'sync /mnt/pact && rmdir /mnt/pact/lock'
check "the backup unit works" on 1 systemctl start pactfs-backup.service
on 1 mkdir /mnt/pact/regretted
for h in 1 2 3; do
    install -D -m 600 "$(disk 1)"/var/backups/pactfs/* "$(disk $h)/backup/pact"
    follow $h backup.md 'restore --force'
done
for h in 1 2 3; do
    follow $h backup.md 'until sync'
    check "host $h has the restored tree" test "$(on $h ls /mnt/pact)" = locks
done
finish
