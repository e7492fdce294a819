#!/bin/bash
# The role of examples/ansible when things go wrong. With the archive: hosts that are down, left out or reinstalled, and a release
# whose replica does not work.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"
# shellcheck source=tests/mount/operations/archive.common
. "$(dirname "$0")/archive.common"

fails_with() { ! play "${@:2}" && grep -aq -- "$1" "$WORK/played"; } # TEXT FILE OPTION...
make_archive "$WORK/broken"
sed -i '/^ExecStart=/s/$/ --listen 127.0.0.1/' "$WORK/broken/lib/systemd/system/pactd.service"
XZ_OPT=-0 tar -C "$WORK" -caf "$WORK/broken.tar.xz" broken
prepare_hosts
for h in 1 2 3 4 5; do new_host $h; done
for h in 1 2 3 5; do boot $h; done

echo "# never a second cluster"
check "no cluster is founded while a host is down" fails_with '0 working clusters' "$ARCHIVE"
boot 4
check "a join that fails says why" fails_with 'not an address of this host' "$ARCHIVE" -vvvv -e pactfs_address=10.0.0.1
check "that failure shows no invitation" shows_no_secret 1 2 3 4
check "the next run completes the cluster" play "$ARCHIVE" || finish
cluster=$(cluster_of 2)
cut_power 1
echo e >>"$WORK/ansible/inventory.ini"
check "a run reports that the first host is down" fails_with UNREACHABLE "$ARCHIVE"
check "that run has added the inventory's new host" test "$(cluster_of 5)" = "$cluster"
reinstall_host 1 && boot 1
cut_power 2 3
check "a reinstalled first host founds nothing while the others are down" fails_with '0 working clusters' "$ARCHIVE" --limit a
check "that host is still unused" status_is 1 'role unused'
boot 2 && boot 3
on 4 systemctl --quiet disable --now pactfs@mnt-pact
check "a run with all hosts succeeds" play "$ARCHIVE"
check "the first host has rejoined" test "$(cluster_of 1)" = "$cluster"
survives_reboot "after the reinstallation" 1 2 3 4 5

echo "# a release that does not work"
check "the check mode works" play "$WORK/broken.tar.xz" --check
check "the package is refused beside the archive" fails_with /usr/local/bin/pactd "$WORK/pactfs.deb" --limit d
others=$(invocations pactd 2 3)
for run in first second; do
    check "the $run run stops at the first replica" fails_with 'has stopped at a' "$WORK/broken.tar.xz" -e pactfs_wait=5s
done
check "the other replicas run on" test "$(invocations pactd 2 3)" = "$others"
for h in 2 3 4; do check "host $h has not got that release" not on $h grep -e --listen /usr/local/lib/systemd/system/pactd.service; done
on 1 systemctl stop pactd
on 2 sh -c 'cd /root && tar -xf /var/lib/pactfs-ansible/installed && pactfs-*/install' >/dev/null
check "no replica restarts while another is down" grep 'replica 1 .* was not restarted' <(on 2 pactctl host upgrade replica --wait 1s 2>&1)
check "a working release mends the cluster" play "$ARCHIVE"
for h in 1 2 3; do check "host $h has nothing stopped or outdated" status_is $h 'role replica'; done
finish
