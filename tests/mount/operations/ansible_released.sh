#!/bin/bash
# The role of examples/ansible upgrades a cluster of 1.3.0. Its mounts cannot be reloaded, and restart only if the operator asks.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"

prepare_with_old_package e51a106b
sed -i '/^d$/d' "$WORK/ansible/inventory.ini"
for h in 1 2 3; do
    new_host $h && cp "$WORK"/old/*.deb "$(disk $h)/root/old.deb" && boot $h
    on $h dpkg -i /root/old.deb >/dev/null
done
check "1.3.0 makes a cluster" found_cluster || finish
hold_lock 2 /mnt/pact/held || fail "host 2 gets no lock"
make_next_package
check "the role upgrades that cluster" play "$WORK/next.deb"
check "the role names the mounts that it cannot reload" test "$(grep -c 'keeps its old program' "$WORK/played")" = 3
check "only the mount is outdated" status_is 2 'role replica outdated pactfs@mnt-pact.service'
check "the holder has its lock" is_locked 3 /mnt/pact/held
check "the operator asks for a restart" play "$WORK/next.deb" -e pactfs_restart_mounts=true
for h in 1 2 3; do check "host $h has nothing outdated" status_is $h 'role replica'; done
on 2 systemctl stop holder 2>/dev/null
survives_reboot "after the upgrade" 1 2 3
finish
