#!/bin/bash
# `pactctl quota` shows and sets the quota of a directory.
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
ctl create -p /team/file 12345 >/dev/null
check "a new directory has no limit" test "$(ctl quota /team)" == $'bytes 5, no limit\nnodes 1, no limit'
check "a quota is set" test "$(ctl quota /team nodes=1 bytes=1Ki)" == $'bytes 5 of 1024\nnodes 1 of 1'
check "JSON has the same numbers" test "$(ctl --json quota /team)" == '{"bytes":{"used":5,"limit":1024},"nodes":{"used":1,"limit":1}}'
check "the quota holds" ctl_refuses quota 1 create /team/second x
check "a limit below the use is refused" ctl_refuses quota 1 quota /team bytes=4 nodes=0
check "a file has no quota" ctl_refuses 'not a directory' 1 quota /team/file
check "a missing directory is named" ctl_refuses /missing 1 quota /missing bytes=0 nodes=0
check "one limit alone is refused" ctl_refuses 'bytes=SIZE nodes=COUNT' 2 quota /team bytes=1
for word in bytes=2 nodes= nodes=-1 nodes=1K files=1; do
    check "$word is refused as the second limit" ctl_refuses 'bytes=SIZE nodes=COUNT' 2 quota /team bytes=1M $word
done

mkdir "$WORK/team"
ctl grant team /team rw --key-out "$WORK/team/mount.key" >/dev/null
KEYS=$WORK/team check "a team reads its quota" ctl quota /team
KEYS=$WORK/team check "a team cannot lift its quota" ctl_refuses denied 1 quota /team bytes=0 nodes=0
check "full access lifts the quota" ctl quota /team bytes=0 nodes=0
check "the directory can grow again" ctl create /team/second x
finish
