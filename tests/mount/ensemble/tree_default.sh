#!/bin/bash
# The default limit of the tree follows the member with the least memory, and a replica that runs out of memory says so.
# shellcheck disable=SC2016,SC2317  # what is given to `eval` expands there; functions are called by check
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"
[[ ! ${PACT_SANITIZED:-} ]] || skip "a sanitizer needs more addresses than any ulimit -v of this test"

allow() { prlimit --pid "${REPLICA_PIDS[$1]}" --as="$2:"; } # REPLICA BYTES
mapped_kib() { awk '$1 == "VmSize:" { print $2 }' "/proc/${REPLICA_PIDS[$1]}/status"; }
shows() { ctl limits | grep "$1"; }
logged() { grep -q "$2" "$WORK/replica-$1.log"; }
fill() { # COUNT: writes up to that many files of 1 MB
    local i
    for ((i = 0; i < $1; i++)); do ctl create -s /file- - <"$WORK/content" || return; done
}
head -c 1000000 /dev/urandom >"$WORK/content"

start_ensemble 3
eventually all_follow || fail "a replica does not follow"
large=$(eventually shows '^default' && shows '^default')
small=$(($(leader) % 3 + 1))
(($(mapped_kib "$small") < 800000)) || skip "a replica has mapped too much"
allow "$small" $((1152 << 20))
check "the default falls with a follower's memory" eventually shows '^default   256.0 MiB'
check "that member is named" shows "^member $small .* 256.0 MiB"

kill_replica "$small"
old=$(leader)
kill_replica "$old"
start_replica "$old"
eventually ctl create /elected value || fail "nobody leads"
check "it stays while the smallest member is silent" shows '^default   256.0 MiB'
start_replica "$small"
check "it rises when that member is back with more memory" eventually shows "^$large"
allow "$small" $((1152 << 20))
eventually shows '^default   256.0 MiB' || fail "the default does not fall again"
ctl member remove "$small" >/dev/null || fail "the member is not removed"
check "and when the member is removed" eventually shows "^$large"
stop_ensemble

echo "# a tree that is larger than the default"
rm -r "$WORK"/data-* "$WORK"/replica-*.log
start_ensemble 1
fill 40 >/dev/null || fail "the tree is not filled"
stop_replica 1
restart() { # KIB
    (ulimit -c 0 -S -v "$1" && exec "$PACT_BIN/pactd" --id 1 --data "$WORK/data-1" --ensemble "$ENSEMBLE" 2>"$WORK/replica-1.log") &
    REPLICA_PIDS[1]=$!
}
restart 220000
check "keeps its size" eventually shows 'above the default, since the tree was larger already'
check "with a warning" eventually logged 1 'warn the tree takes .* but the memory of replica 1 is only safe for'
check "can still get a file" fill 1
check "but not many" eval '[[ $(fill 10 2>&1) == *"at its memory limit"* ]]'
ctl rm '/file-000000000*' >/dev/null && ctl rm '/file-000000001*' >/dev/null
check "and gets the default once it has shrunk" eventually shows 'the default$'

echo "# memory runs out"
ctl limits tree=1G >/dev/null 2>&1
check "a limit that is too high is logged" eventually logged 1 'warn the tree may grow to 1.0 GiB'
allow 1 unlimited # The tree grows far beyond the size that was safe.
fill 40 >/dev/null || fail "the tree does not grow"
allow 1 $(($(mapped_kib 1) * 1030))
check "memory that is short is logged" eventually logged 1 'error nearly out of memory'
# In a running replica, the first allocation that fails may be that of a link, which only ends the link.
kill_hard "${REPLICA_PIDS[1]}"
restart 96000 # With less, the start of a thread can fail first, which has another message.
check "a start with too little memory logs why it ends" eventually logged 1 'error out of memory: the replica ends'
finish
