#!/bin/bash
# A build shows its progress in a few lines, and its whole log after a failure.
set -eu
progress=$(dirname "$0")/../../examples/progress
log=$(mktemp)
trap 'rm "$log"' EXIT
steps='echo "[1/1] configuring"; seq -f "[%g/1000] compiling" 1000'

diff <(printf 'built %d %%\n' 20 40 60 80 100) <("$progress" "$log" sh -c "$steps" | sed 's/ in .*//')
diff <(sh -c "$steps") "$log"

status=0
output=$("$progress" "$log" sh -c "$steps; echo error >&2; exit 3") || status=$?
test $status = 3
diff <(sh -c "$steps; echo error") <(grep -v ^built <<<"$output")
