#!/bin/bash
# The mount test that CONTRIBUTING.md shows passes as it is written.
# Label: default
. "$(dirname "$0")/../support/lib.sh"

mkdir "$WORK/files"
ln -s "$(realpath "$(dirname "$0")/../support")" "$WORK/support"
example ../CONTRIBUTING.md start_pactd | install /dev/stdin "$WORK/files/greeting.sh"
check "the test passes" "$WORK/files/greeting.sh"
sed -i 's/^echo hello/echo goodbye/' "$WORK/files/greeting.sh"
check "with other content, its check fails" grep '^not ok 1 - the other mount' <("$WORK/files/greeting.sh")
finish
