#!/bin/bash
# The manual's command builds the archive in a Debian chroot, and the quickstart runs with the archive's programs.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/debian.common
. "$(dirname "$0")/debian.common"
installed apt-get || skip
mkdir -p "$WORK"/{"with blank/src",tmp,bin}
add_sources "with blank"
cd "$WORK/with blank/src" || fail "no copy"
for engine in podman docker; do ln -s /bin/false "$WORK/bin/$engine"; done
mount -t tmpfs none /mnt
export PACT_DATA=$DATA

check "the manual's commands build the archive, and run the quickstart" \
    env PATH="$WORK/bin:$PATH" TMPDIR="$WORK/tmp" sh -ec "$(example packaging.md archive-in-debian)"
check "the quickstart's mount works" grep 'workers = 4' /mnt/other/tour/config
check "the quickstart stops" examples/quickstart --stop
check "the checksum fits" sh -c 'cd build && sha256sum --check ./*.sha256'
check "the chroot is gone" rmdir "$WORK/tmp"
finish
