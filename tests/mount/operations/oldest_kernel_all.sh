#!/bin/bash
# Runs tests of files, locks, events and rights on Linux 5.10.
# Label: soak
exec "$(dirname "$0")/oldest_kernel.sh" "^mount[.]($(grep -v '^#' "$(dirname "$0")/oldest_kernel.tests" | xargs | tr ' ' '|'))$"
