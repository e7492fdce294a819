#!/bin/bash
# A cache above memory= shrinks once its directories are closed, without any further call.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

needs pruning || skip
a=$WORK/a
start_pactd
mkdir -p "$WORK"/tree/{1..400}
noise 4000 | tee "$WORK"/tree/{1..400}/config >/dev/null
tar -C "$WORK/tree" -cf "$WORK/tree.tar" .
ctl import "$WORK/tree.tar" /teams >/dev/null || fail "the import"
start_mount "$a" -o memory=512K
is_within_limit() { value_of "$a/.pact/metrics" pactfs_mount_tree_bytes && ((VALUE <= 512 * 1024)); }

for round in 1 2; do
    opened=()
    for directory in "$a"/teams/*; do exec {fd}<"$directory" && opened+=("$fd"); done
    check "round $round: open directories keep the cache above its limit" not is_within_limit
    for fd in "${opened[@]}"; do exec {fd}<&-; done
    check "and the cache shrinks after their closes" eventually is_within_limit
done
stop_mount "$a"
stop_pactd
finish
