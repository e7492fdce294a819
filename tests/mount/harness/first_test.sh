#!/bin/bash
# The mount test that CONTRIBUTING.md shows passes as it is written.
# Label: default
. "$(dirname "$0")/../support/lib.sh"

mkdir "$WORK/files"
ln -s "$(realpath "$(dirname "$0")/../support")" "$WORK/support"
example ../CONTRIBUTING.md start_pactd | install /dev/stdin "$WORK/files/greeting.sh"
check "the test passes" "$WORK/files/greeting.sh"
sed -i 's/^echo hello/echo goodbye/' "$WORK/files/greeting.sh"
"$WORK/files/greeting.sh" >"$WORK/printed"
check "with other content, its check fails" grep '^not ok 1 - the other mount' "$WORK/printed"
line=$(grep -n '^check' "$WORK/files/greeting.sh")
check "the failure names its file and line" grep -Fx "#   at $WORK/files/greeting.sh:${line%%:*}" "$WORK/printed"
check "and the command with its values" grep -x '#   command: grep -x hello /tmp/.*/b/greeting' "$WORK/printed"
finish
