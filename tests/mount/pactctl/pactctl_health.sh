#!/bin/bash
# The exit status of pactctl health says whether the ensemble accepts writes, while members stop one by one and come
# back.
. "$(dirname "$0")/../support/pactctl.common"

# healthy STATUS LINE: exits with this status and prints this one line
healthy() {
    status_is "$1" timeout 60 "$PACT_BIN/pactctl" -s "$SERVERS" health
    check "  $2" grep -qxF -- "$2" "$WORK/out"
}
is_healthy() { ctl health; }

start_ensemble 3
eventually all_follow
says() { grep -E -- "$1" <(ctl "${@:2}" 2>&1); }
check "all members are well" eventually ctl health --strict
first=$(leader)
check "one voter may fail" eventually says "^healthy: replica $first leads, 3 of 3 members can be reached; 1 voter may still fail$" health
check "as JSON" eventually says \
    '^\{"healthy":true,"leader":'"$first"',"epoch":[0-9]+,"members":3,"reachable":3,"failure_tolerance":1,"attention":\[\]\}$' health --json
check "status says so too" eventually says '^tolerance 1 voter may still fail$' status

echo "# the leader stops answering, and another one leads"
freeze "${REPLICA_PIDS[first]}"
another_leads() { ctl health | grep 'leads' | grep -qv "replica $first leads"; }
check "healthy again" eventually another_leads
kill -CONT "${REPLICA_PIDS[first]}"
eventually all_follow

echo "# one is left"
stop_replica 1
check "with two, health names the third" eventually says '^healthy: .*; 0 voters may still fail; member 1 at .* \(unreachable\)' health
check "  but only the leader follows the word replica" not says 'replica 1' health
status_is 0 ctl health
exits 1 "member 1 at 127.0.0.1:${CLIENT_PORTS[1]} needs attention" ctl health --strict
check "  as JSON" says '"healthy":false.*"failure_tolerance":0,"attention":\[\{"id":1,[^}]*"problem":"unreachable"' health --strict --json
stop_replica 2
check "not healthy" eventually not is_healthy
exits 1 "pactctl: not healthy: nothing can be changed through replica 3, which reaches 1 of 3 members, itself included, and 2 are needed" ctl health
status_is 1 ctl health --json
check "  as JSON" grep -q '^{"healthy":false,"reason":"nothing can be changed' "$WORK/out"

echo "# nobody is left"
stop_replica 3
SERVERS=127.0.0.1:${CLIENT_PORTS[3]}
healthy 1 "pactctl: not healthy: $SERVERS: no replica can be reached"
start_replica 1
start_replica 2
SERVERS=127.0.0.1:${CLIENT_PORTS[1]},127.0.0.1:${CLIENT_PORTS[2]}
check "two are enough" eventually is_healthy
exits 2 "health takes [--strict] [--without ID]" ctl health now
exits 2 "not an address" "$PACT_BIN/pactctl" -s nothing health
stop_ensemble
finish
