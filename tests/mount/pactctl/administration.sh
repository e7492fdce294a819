#!/bin/bash
# Administrative commands do not copy the tree. A change of members that is overtaken by another change ends at once,
# and does not undo the other change.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"

KEYS=$WORK/keys
ctl keygen "$KEYS" >/dev/null
start_ensemble 3 --silence 1000

echo "# the size of the tree"
ctl mkdir /team
for i in {1..24}; do head -c 1000000 /dev/zero | ctl create "/large$i" - >/dev/null; done
# Prints the most memory that pactctl has had, in KiB. A copy of the tree would add 24 MB.
peak_of() {
    python3 -c 'import os, subprocess, sys
_, status, usage = os.wait4(subprocess.Popen(sys.argv[1:], stdout=subprocess.DEVNULL).pid, 0)
print(usage.ru_maxrss) if status == 0 else sys.exit(1)' "$PACT_BIN/pactctl" -s "$SERVERS" -k "$KEYS/mount.key" "$@"
}
without_tree=$(peak_of mkdir /other)
copies_nothing() {
    local peak
    peak=$(peak_of "$@") && echo "$peak KiB, mkdir takes $without_tree" && ((peak < without_tree + 10000))
}
check "a backup has the tree in memory" test "$(peak_of backup "$WORK/backup")" -gt $((without_tree + 10000))
check "grant does not" copies_nothing grant --key-out "$WORK/team.key" team /team rw
check "nor does rekey" copies_nothing rekey --key-out "$WORK/second.key" team
check "nor principals" copies_nothing principals
check "which lists the grant and both keys" grep -qE '^team +2 +- +rw +/team$' <(ctl principals)
check "a team may not list them" not "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/team.key" principals
check "nor revoke" copies_nothing revoke team
place
newcomer 4
check "nor member add" copies_nothing member add "4=$PLACE"
check "nor member remove" copies_nothing member remove 4
stop_replica 4
without 4

echo "# an operator who is overtaken"
is_listed() { grep -q "the members are .*$1/" "$WORK"/replica-?.log; }
begin_mistake() { # VERB MEMBER
    ctl member "$@" 2>"$WORK/mistake" &
    mistake=$!
    eventually is_listed "$2" || fail "the mistaken change is not made"
}
mistake_ends_with() { cat "$WORK/mistake" && ((status == 1)) && grep -q "$1" "$WORK/mistake"; }

place
begin_mistake add "5=$PLACE"
check "a member that never came is removed" ctl member remove 5
wait "$mistake"
status=$?
check "the command that added it says so" mistake_ends_with 'another command has removed replica 5'

# Only the port for replicas is wrong, which status does not show.
stop_replica 3
rm -r "$WORK/data-3"
place
begin_mistake replace "3=127.0.0.1:$(free_ports 1):${PLACE##*:}"
newcomer 3
list_servers
check "a mistyped address is corrected" ctl member replace "3=$PLACE"
wait "$mistake"
status=$?
check "the first command names the new address" mistake_ends_with "another command has put replica 3 at $PLACE"
check "and has not undone the correction" eventually all_follow

echo "# observers are no part of a majority"
add 4 --observer
add 5 --observer
kill_replica 2
kill_replica 3
counts_voters() { ctl status | grep -q '^NO QUORUM: .* reaches 1 of 3 voting members, .*and 2 are needed'; }
check "status counts the voters alone" eventually counts_voters
stop_ensemble
finish
