#!/bin/bash
# The history in the data of each release stays what it was. The last release and today's programs open a copy each, with one of the
# three members absent. Both must list the same changes, and show the same past. Today's programs must also serve a lock.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
sets=$(realpath "$(dirname "$0")/../../released")
find_released || skip "$RELEASED"
cd "$WORK" || exit 1
KEYS=$WORK

open_copy() { # ARCHIVE
    local i
    rm -rf data-?
    tar -xJf "$1"
    place_ensemble 3
    SERVERS=${SERVERS%,*}
    for i in 1 2; do start_replica $i; done
    eventually ctl sync || fail "no majority opens the data"
}

# Prints the changes up to the last stored entry, and a hash of the tree at the first, a middle and the last of those changes.
history_until() { # ZXID
    local zxids zxid
    ctl --json log | jq -c --argjson last "$1" 'select(.zxid <= $last and .path != null)' | tee changes || return
    mapfile -t zxids < <(jq .zxid changes)
    ((${#zxids[@]} > 100)) || return
    for zxid in "${zxids[0]}" "${zxids[${#zxids[@]} / 2]}" "${zxids[-1]}"; do
        ctl export --at "$(printf 0x%x "$zxid")" / - | sha256sum || return
    done
}

for archive in "$sets"/*/three.tar.xz; do
    name=${archive#"$sets/"}
    tar -xJf "$archive"
    stored=$(ctl --json backup --data data-1 backup | jq .zxid)
    PACT_BIN=$RELEASED open_copy "$archive"
    PACT_BIN=$RELEASED history_until "$stored" >released 2>said || fail "$name: the last release shows no history: $(<said)"
    stop_ensemble

    open_copy "$archive"
    history_until "$stored" >today 2>said || fail "$name: today's programs show no history: $(<said)"
    check "$name: $(wc -l <changes) changes and three past trees are the same" diff released today
    check "$name: a majority serves a lock" ctl lock /new-lock true
    stop_ensemble
    rm -r data-? backup
done
finish
