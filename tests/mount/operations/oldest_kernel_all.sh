#!/bin/bash
# oldest_kernel_all.sh [PATTERN] runs the mount tests and the legacy tests of --all on Linux 5.10, or the matching ones. The guest
# has no network, so the tests that download are left out. Under emulation on two idle processors, the run takes about three hours.
# Label: soak alone unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/guest.common
. "$(dirname "$0")/guest.common"
# shellcheck source=tests/mount/install/package.common
. "$(dirname "$0")/../install/package.common"
prepare_guest bullseye
check "the package is made outside the slow guest" make_package "$GUEST"
# mount.chart finds Helm in build/, and says so if Helm is missing.
"$(dirname "$0")/../support/install_helm" >/dev/null
check_guest "${1:-^(mount|legacy)[.]}" PACT_PACKAGE="$(echo "$GUEST"/*.deb)"
finish
