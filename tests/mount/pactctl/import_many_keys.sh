#!/bin/bash
# An import of 100,000 keys is complete, and takes about four times the memory and the processor's time of 25,000 keys.
# Label: costly unprivileged unsanitized timed
# Also after a change of: ^fs/pactctl/archive/
. "$(dirname "$0")/../support/lib.sh"
installed jq || skip
cd "$WORK" || exit
start_pactd

# Prints the peak of the memory in KiB, and the processor's time in milliseconds.
measure() {
    python3 -c 'import os, sys
_, status, used = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ, file_actions=[(os.POSIX_SPAWN_DUP2, 2, 1)]), 0)
print(used.ru_maxrss, round(1000 * (used.ru_utime + used.ru_stime)))
sys.exit(status != 0)' "$PACT_BIN/pactctl" -s "$SERVERS" import "$@"
}
declare -A kib ms
for count in 25000 100000; do
    jq -n "[range($count) | {key: \"app/\(. % 100)/key-\(.)\", flags: 0, value: (\"value \(.)\" | @base64)}]" >keys.json
    measure keys.json /$count >used || fail "$count keys are not imported"
    read -r "kib[$count]" "ms[$count]" <used
    echo "# $count keys: ${kib[$count]} KiB, ${ms[$count]} ms"
    check "all $count keys are there" test "$(ctl ls -R /$count | grep -c /key-)" = $count
    check "the last has its value" test "$(ctl get "/$count/app/99/key-$((count - 1))")" = "value $((count - 1))"
done
check "the memory grows no faster than the input" test "${kib[100000]}" -le $((kib[25000] * 9 / 2))
timed check "neither does the time" test "${ms[100000]}" -le $((ms[25000] * 6))
stop_pactd
finish
