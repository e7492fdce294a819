#!/bin/bash
# Without a majority the tools tell the truth. Status, the page and the metrics show what each member reported about
# itself. A mount logs why it refuses writes. The survivor with the longest log provides a backup. A replica that
# catches up afterwards does not log old sessions as new.
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys mnt=$WORK/mnt
ctl keygen "$KEYS" >/dev/null
http=$(free_ports 1)
get() { curl -sS -m 20 "http://127.0.0.1:$http$1"; }
member() { status_of "$3" | tr '{' '\n' | sed -nE "/^\"id\":$1,/s/.*\"$2\":\"?([^,\"}]*).*/\1/p"; } # ID FIELD ASKED
shows() { [[ "$(member "$2" role "$1") $(member "$2" zxid "$1")" =~ ^$3$ ]]; }                     # ASKED ID 'ROLE ZXID'
at() { echo "127.0.0.1:${CLIENT_PORTS[$1]}"; }
znodes_in() { ctl --json backup --check "$1" | sed -E 's/.*"znodes":([0-9]*).*/\1/'; }
logs_once() { eventually grep -q "$1" "$mnt.log" && (($(grep -c "$1" "$mnt.log") == 1)); }

start_ensemble 5
ctl create /first x >/dev/null
ctl grant --key-out "$WORK/reader.key" reader / r
check "with a leader, a stale backup is an ordinary one" test -z "$(ctl backup --stale "$WORK/backup" 2>&1 >/dev/null)"
eventually same_digests || fail "the replicas differ"
stop_replica 1
ctl create /second x >/dev/null
start_mount "$mnt" -o session_timeout=300s
eventually same_digests || fail "the replicas differ"

echo "# two of five are left, and one of them has missed a write"
for i in 3 4 5; do kill_replica $i; done
start_replica 1 --http "$http"
eventually shows 1 1 'looking [1-9][0-9]*' || fail "a replica that has just started does not show the end of its log"
eventually shows 2 2 'looking [0-9]*' || fail "replica 2 still has a leader"
zxid=([1]=$(member 1 zxid 1) [2]=$(member 2 zxid 2))
check "the other log goes further" test "${zxid[1]}" -lt "${zxid[2]}"
check "the first shows what the second reports" eventually shows 1 2 "looking ${zxid[2]}"
check "and the second what the first does" eventually shows 2 1 "looking ${zxid[1]}"
check "nothing is claimed of a member that is gone" shows 2 3 'unreachable 0'
check "the page has the reported zxid" grep -q "$(printf '0x%x' "${zxid[2]}")" <(get /)
check "and none for those that are gone" test "$(get / | grep -c 'Last zxid">not known')" == 3
check "the metrics have the reported role" grep -qx 'pactfs_member_up{id="2",role="looking"} 1' <(get /metrics)

check "the mount logs that it refuses writes" logs_once 'writes fail with "Read-only file system"'
check "and why" logs_once 'there is no leader: .* of 5 members, itself included, and 3 are needed'

check "a stale backup warns" ctl_refuses 'has no leader' 0 backup --stale "$WORK/backup"
check "and is of the longer log" test "$(znodes_in "$WORK/backup")" == 3
SERVERS=$(at 1) check "a replica that was started without a majority gives one too" ctl backup --stale "$WORK/older"
check "with what it has" test "$(znodes_in "$WORK/older")" == 2
check "a granted key gets none" ctl_refuses 'may have been revoked' 1 --key "$WORK/reader.key" backup --stale "$WORK/none"
restores() {
    local SERVERS
    start_pactd --key "$KEYS/replica.key" --restore "$WORK/backup"
    ctl get /second && stop_pactd
}
check "the backup can be restored" restores

echo "# a member falls silent"
freeze "${REPLICA_PIDS[2]}"
check "its last report is not shown any more" eventually shows 1 2 '(unknown|unreachable) 0'
check "nor is it counted as reached" eventually eval "status_of 1 | grep -o '\"reachable\":true' | wc -l | grep -qx 1"
check "and no step that loses data is advised" not grep -E -e '--(adopt|recover)|data are new' <(status_of 1 && get /)
kill -CONT "${REPLICA_PIDS[2]}"

echo "# the majority is back, and one member has a new disk"
for i in 3 4; do start_replica $i; done
check "the mount logs the end" logs_once 'writes are accepted'
rm -r "$WORK/data-5" "$WORK/replica-5.log"
start_replica 5
eventually follows 5 || fail "replica 5 does not catch up"
check "it logs when an old session was opened" grep -qE 'opened by .* \(replayed: that was at [-0-9]+T[:.0-9]+Z\)$' "$WORK/replica-5.log"
check "and none as opened or closed now" not grep -E 'session [0-9]+: (opened .* ms|closed)$' "$WORK/replica-5.log"
stop_mount "$mnt"
stop_ensemble
finish
