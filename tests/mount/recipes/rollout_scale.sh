#!/bin/bash
# Rolls three changes out to 10 hosts, and then to 100, each with its own mount and without a soak. The commits and the time for each
# host must not grow with the number of hosts.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
PATH=$PACT_BIN:$PATH
cd "$WORK" || exit 1
start_pactd
start_mount "$WORK/op" -o session_timeout=300s
mkdir -p local op/site op/rollout/hosts
publish() { ctl -j set /site/conf "$1" | jq .zxid; }
ctl create /site/conf first >/dev/null
declare -A commits=() ms=()
hosts=()
for count in 10 100; do
    while ((${#hosts[@]} < count)); do
        name=h${#hosts[@]}
        start_mount "$WORK/$name" -o session_timeout=300s
        pactfs-config-render --settle 0 --template /dev/null --reload true --rollout "$name/rollout" --name "$name" --soak 0 \
            --health true "$name/site" "local/$name" cat conf &
        hosts+=($!)
    done
    check "$count hosts start" timeout 600 pactfs-rollout-wait op/site op/rollout $count
    began=${EPOCHREALTIME/./} first=''
    for round in 1 2 3; do
        zxid=$(publish "$count-$round") && : "${first:=$zxid}"
        check "  and take change $round" timeout 600 pactfs-rollout-wait op/site op/rollout
    done
    ms[$count]=$(((${EPOCHREALTIME/./} - began) / 3000 / count))
    flock op/rollout/lock true
    commits[$count]=$(($(ctl -j create "/end-$count" | jq .zxid) - first))
    check "  which each has" test "$(awk 1 local/* | uniq -c | xargs)" = "$count $count-3"
    echo "# $count hosts, three changes: ${commits[$count]} commits in all, and ${ms[$count]} ms for each host and change"
done
check "the commits for each host do not grow" test "${commits[100]}" -le $((10 * commits[10]))
timed check "nor does the time" test "${ms[100]}" -le $((2 * ms[10]))
kill "${hosts[@]}"
wait "${hosts[@]}" 2>/dev/null
finish
