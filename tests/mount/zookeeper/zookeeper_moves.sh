#!/bin/bash
# ZooKeeper clients move between three replicas with requests in flight, while leaders die. Each request must be applied
# at most once, and in order (zookeeper_moves.py).
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
here=$(cd "$(dirname "$0")" && pwd)
rounds=$(repeated 20)
((rounds >= 2)) || rounds=2

start_served
PYTHONDONTWRITEBYTECODE=1 python3 "$here/zookeeper_moves.py" "$base" $((base + 1)) $((base + 2)) >"$WORK/moves" 2>"$WORK/moves.log" &
moves=$!
leaders_die "$rounds"
kill $moves
check "the leader died $rounds times, and all is there, once and in order" wait $moves
echo "# $(<"$WORK/moves")"
check "the replicas agree" eventually same_digests
stop_ensemble
finish
