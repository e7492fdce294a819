#!/bin/bash
# What ZooKeeper's clients see on three replicas, while leaders die: writes are linearizable, and each client sees its own
# writes, and nothing go back (zookeeper_histories.py). Bugs that are planted in the replicas must be found.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
here=$(cd "$(dirname "$0")" && pwd)
times=$(repeated 20)
((times >= 2)) || times=2

# historians SECONDS: so long, or until "$WORK/enough" is there; what they saw is judged, and told
historians() {
    PYTHONDONTWRITEBYTECODE=1 python3 "$here/zookeeper_histories.py" "$WORK/history" "$WORK/enough" "$1" \
        "$base" $((base + 1)) $((base + 2)) && "$PACT_TESTS/sim/judge" "$WORK/history"
}

start_served
historians 900 >"$WORK/seen" 2>&1 &
seeing=$!
leaders_die "$times"
touch "$WORK/enough"
check "the leader died $times times, and all histories are good" wait $seeing
sed 's/^/# /' "$WORK/seen"
stop_ensemble
rm "$WORK/enough"

mkdir "$WORK/planted"
ln -s "$PACT_BIN"/* "$WORK/planted"
ln -sf "$PACT_TESTS/pactd_planted" "$WORK/planted/pactd"
PACT_BIN=$WORK/planted
bugs=('' 'an old connection writes after the session has moved' "a read does not see the client's own write"
    'a change is seen before its event')
# Some bugs show only when a client moves at the right moment, and on a busy machine clients move seldom.
some_are_bad() {
    local i
    for i in {1..40}; do historians 5 || return 0; done
    return 1
}
for bug in 1 2 3; do
    export PACT_BUG=$bug
    rm -rf "$WORK"/data-*
    start_served
    check "found: ${bugs[bug]}" some_are_bad
    sed 's/^/# /' "$WORK/said"
    stop_ensemble
done
finish
