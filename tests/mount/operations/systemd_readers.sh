#!/bin/bash
# The manual's mount for readers works on a host that has joined with the last release, and survives a reboot and an upgrade.
# Label: costly
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

prepare_with_old_package
for h in 1 2; do
    new_host $h
    cp "$WORK"/old/*.deb "$(disk $h)/root/old.deb"
    boot $h
    check "host $h installs the last release" on $h dpkg -i /root/old.deb
done
check "host 1 founds a cluster" on 1 pactctl init 10.0.0.1 || finish
check "host 2 joins" on 2 pactctl join - < <(on 1 pactctl invite) || finish

# An ordinary mount would give the descriptor the new version when it reads offset 0 again.
keeps_versions() {
    on 2 python3 -c 'import os, subprocess, sys
def publish(text):
    subprocess.run(["sh", "-ec", f"printf {text} >/mnt/pact/page; sync /mnt/pact/page /srv/pact"], check=True)
    return os.open("/srv/pact/page", os.O_RDONLY)
old = publish("old")
assert os.pread(old, 9, 0) == b"old"
subprocess.run(sys.argv[1:], check=True)
new = publish("newer")
assert (os.pread(old, 9, 0), os.pread(new, 9, 0)) == (b"old", b"newer")' "$@"
}

follow 2 performance.md ro,versions
check "each descriptor keeps its version" keeps_versions true
check "the mount takes no write" not on 2 touch /srv/pact/new

shut_down 2 && boot 2
for unit in pactfs@mnt-pact pactfs@srv-pact; do check "$unit returns after a reboot" eventually unit_is 2 $unit active; done
check "each descriptor still keeps its version" keeps_versions true

check "host 2 installs this release" on 2 dpkg -i /root/pactfs.deb
check "a descriptor keeps its version across the upgrade" keeps_versions pactctl host upgrade mounts
release=$("$PACT_BIN/pactfs" --version)
check "the mount runs this release" on 2 grep -Fx "release ${release#* }" /srv/pact/.pact/session

check "host 2 leaves" on 2 pactctl leave
check "  which ends the mount" not on 2 grep fuse.pactfs /proc/self/mounts
finish
