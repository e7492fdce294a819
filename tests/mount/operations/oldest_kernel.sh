#!/bin/bash
# oldest_kernel.sh [PATTERN] runs a few tests, or the matching ones, on Debian 11's kernel, Linux 5.10.
# Label: costly downloads alone unsanitized
# Also after a change of: /guest\.common$
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/guest.common
. "$(dirname "$0")/guest.common"
prepare_guest bullseye
check_guest "${1:-^mount[.](kernel_lacks|written_files|fence_writers|orphans|fanotify|reload)$}"
finish
