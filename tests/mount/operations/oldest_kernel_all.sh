#!/bin/bash
# Runs the tests of oldest_kernel.tests on Linux 5.10.
# Label: soak
exec "$(dirname "$0")/oldest_kernel.sh" "^(mount|legacy)[.]($(grep -v '^#' "$(dirname "$0")/oldest_kernel.tests" | xargs | tr ' ' '|'))$"
