#!/bin/bash
# The role of examples/ansible installs the archive, and founds no second cluster if hosts are down, left out or reinstalled.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/../install/archive.common"

make_archive "$WORK/unpacked"
repack working
prepare_system bookworm python3,xz-utils
for h in 1 2 3 4 5; do new_host $h; done
for h in 1 2 3 5; do boot $h; done
on 2 mount --bind -o noexec /var /var || fail "host 2 does not get noexec on /var"

check "no cluster is founded while a host is down" fails_with '0 working clusters' "$WORK/working.tar.xz"
boot 4
check "a join that fails says why" fails_with 'not an address of this host' "$WORK/working.tar.xz" -vvvv -e pactfs_address=10.0.0.1
check "that failure shows no invitation" shows_no_secret 1 2 3 4
check "the next run completes the cluster" play "$WORK/working.tar.xz" || finish
cluster=$(cluster_of 2)
cut_power 1
echo e >>"$WORK/ansible/inventory.ini"
check "a run reports that the first host is down" fails_with UNREACHABLE "$WORK/working.tar.xz"
check "that run has added the inventory's new host" test "$(cluster_of 5)" = "$cluster"
reinstall_host 1 && boot 1
cut_power 2 3
check "a reinstalled first host founds nothing while the others are down" fails_with '0 working clusters' "$WORK/working.tar.xz" --limit a
check "that host is still unused" status_is 1 'role unused'
boot 2 && boot 3
on 4 systemctl --quiet disable --now pactfs@mnt-pact
check "a run with all hosts succeeds" play "$WORK/working.tar.xz"
check "the first host has rejoined" test "$(cluster_of 1)" = "$cluster"
survives_reboot "after the reinstallation" 1 2 3 4 5
finish
