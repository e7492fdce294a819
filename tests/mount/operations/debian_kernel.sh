#!/bin/bash
# debian_kernel.sh [PATTERN] runs a few tests, or the matching ones, on Debian 12's kernel, Linux 6.1.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/guest.common
. "$(dirname "$0")/guest.common"
prepare_guest bookworm
check_guest "${1:-^mount[.](unborn|tmpfile|fanotify|special)$}"
finish
