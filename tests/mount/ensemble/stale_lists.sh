#!/bin/bash
# Replicas whose command line or disk has an earlier list of members find their ensemble, over real links and with a
# key. tests/sim/test_members.c tests every case of the underlying rule.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"

has_data() { SERVERS=127.0.0.1:${CLIENT_PORTS[$1]} ctl stat /kept; }

KEYS=$WORK/keys
mkdir "$KEYS"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
FIRST[1]=$ENSEMBLE
ctl create /kept yes >/dev/null
add 2 # The new replica starts with a list of two members.
add 3

kill_replica 1
rm -r "$WORK/data-1"
ENSEMBLE=${FIRST[1]} start_replica 1
check "the founder joins with an empty disk and its list of one" eventually has_data 1
check "the founder gets its vote back" eventually all_follow

stop_replica 3
add 4
remove 1
stop_replica 2
ENSEMBLE=${FIRST[3]} start_replica 3
check "a member that missed the changes makes a majority with one that it never knew" eventually all_follow
check "these two take writes" ctl create /later yes
stop_ensemble
finish
