#!/bin/bash
# Every long-running recipe against every disturbance of its path: each goes on, or ends with the cause.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
FIRST_PORT=$(free_ports 20) python3 "$(dirname "$0")/recipes_follow.py" "$WORK" >"$WORK/table"
check "all columns were played" test $? = 0
while IFS=$'\t' read -r cell outcome; do
    [[ $outcome != 'left out: '* ]] || leave_out "$cell: ${outcome#*: }"
    check "$cell: $outcome" test "${outcome%%:*}" != broken
done <"$WORK/table"
finish
