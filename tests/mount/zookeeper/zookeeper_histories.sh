#!/bin/bash
# ZooKeeper clients work on three replicas while leaders die. Writes must be linearizable, each client must see its own
# writes, and no read may go back in time (zookeeper_histories.py). The test must also find bugs that are planted in the
# replicas.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
here=$(cd "$(dirname "$0")" && pwd)
times=$(repeated 20)
((times >= 2)) || times=2

# historians SECONDS: runs the clients for that time, or until "$WORK/enough" exists, and then checks their histories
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
# Only these complaints count as finding the bug.
signs=('' 'answered, and not there|twice: |an older request was done|are not linearizable'
    'an answer before that to an earlier request|an older value' 'a change is shown before the event')
# Some bugs show only when a client moves at the right moment, and on a busy machine clients move seldom.
some_are_bad() { # SIGNS
    local i
    for i in {1..40}; do grep -E "$1" < <(historians 5 2>&1) && return; done
    return 1
}
for bug in 1 2 3; do
    export PACT_BUG=$bug
    rm -rf "$WORK"/data-*
    start_served
    check "found: ${bugs[bug]}" some_are_bad "${signs[bug]}"
    sed 's/^/# /' "$WORK/said"
    stop_ensemble
done
finish
