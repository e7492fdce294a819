#!/bin/bash
# On a minimal Debian 12, the quickstart and the default tests pass, and the package works on a second such system.
# Label: soak unsanitized
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/debian.common
. "$(dirname "$0")/debian.common"

check_quickstart bookworm
finish
