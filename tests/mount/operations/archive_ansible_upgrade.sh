#!/bin/bash
# The role of examples/ansible stops at an archive whose replica does not become healthy, and then upgrades to a working archive.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/../install/archive.common"

make_archive "$WORK/unpacked"
repack working
prepare_hosts
sed -i '/^d$/d' "$WORK/ansible/inventory.ini"
for h in 1 2 3; do
    new_host $h && cp -a "$WORK/unpacked" "$(disk $h)/root" && boot $h
    on $h /root/unpacked/install >/dev/null
done
sed -i '/^ExecStart=/s/$/ --listen 127.0.0.1/' "$WORK/unpacked/lib/systemd/system/pactd.service"
repack broken
check "the hosts make a cluster" found_cluster || finish
hold_lock 2 /mnt/pact/held || fail "host 2 gets no lock"

replicas=$(invocations pactd 1 2 3) others=$(invocations pactd 2 3)
check "the check mode works" play "$WORK/broken.tar.xz" --check
check "the package is refused beside the archive" fails_with /usr/local/bin/pactd "$WORK/pactfs.deb" --limit c
check "no replica was restarted" test "$(invocations pactd 1 2 3)" = "$replicas"
for run in first second; do
    check "the $run run stops at the first replica" fails_with 'has stopped at a' "$WORK/broken.tar.xz" -e pactfs_wait=5s
done
check "the other replicas run on" test "$(invocations pactd 2 3)" = "$others"
for h in 2 3; do check "host $h has not got that release" not on $h grep -e --listen /usr/local/lib/systemd/system/pactd.service; done
on 1 systemctl stop pactd
on 2 /root/unpacked/install >/dev/null
check "no replica restarts while another is down" grep 'replica 1 .* was not restarted' <(on 2 pactctl host upgrade replica --wait 1s 2>&1)
check "a working release mends the cluster" play "$WORK/working.tar.xz"
for h in 1 2 3; do check "host $h has nothing stopped or outdated" status_is $h 'role replica'; done
check "the holder has kept its lock" is_locked 3 /mnt/pact/held
finish
