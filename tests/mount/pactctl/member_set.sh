#!/bin/bash
# `pactctl member set` grows and shrinks an ensemble, and removes no voter while a remaining member is down.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"

has_members() { [[ $(ctl --json status | jq -r '[.members[].id] | sort | join(" ")') == "$1" ]]; }
tolerates() { ctl --json health | jq -e ".failure_tolerance == $1"; }
first() { cut -d , -f "1-$1" <<<"$ENSEMBLE"; }

# The second command comes before the status shows the members that the first has added.
grows_and_shrinks() {
    local three
    three=$(first 3)
    for _ in {1..10}; do
        ctl member set "$ENSEMBLE" && ctl member set "$three" || return
        ctl_refuses 'member 5' 1 member remove 5 || return
        eventually has_members '1 2 3' || return
    done
}

start_ensemble 3 --silence 1000
for list in '' 1 1=a 0=a:1:2 256=a:1:2 1=a:0:2 "$ENSEMBLE,"; do
    check "the list '$list' is refused" ctl_refuses 'not a list' 2 member set "$list"
done
check "a repeated id is refused" ctl_refuses twice 2 member set 1=a:1:2,1=b:1:2
check "eight voters are refused" ctl_refuses 'at most 7' 2 member set "$(seq -f %g=a:1:2 -s , 8)"
check "a missing list is refused" ctl_refuses 'member set takes ID=' 2 member set
eventually ctl health --strict
place
check "a member at another address is refused" eventually ctl_refuses 'see replace' 1 member set "1=$PLACE"
check "the present members are accepted" ctl member set "$ENSEMBLE"
check "nothing has changed so far" has_members '1 2 3'

for id in 4 5; do place && with $id "$PLACE"; done
stop_replica 2
check "members that do not run are added while a voter is down" ctl member set "$ENSEMBLE"
check "two of those five still commit" ctl create /file one
check "members that never voted are removed while a voter is down" ctl member set "$(first 3)"
check "three members remain" eventually has_members '1 2 3'
check "members are removed just after they were added" grows_and_shrinks
ctl member set "$ENSEMBLE"
for id in 4 5; do start_replica $id --silence 1000; done
check "the new members vote when they run" eventually tolerates 1
check "no voter is removed while a remaining one is down" eventually ctl_refuses 'member 2 needs attention' 1 member set "$(first 3)"
check "five members remain" has_members '1 2 3 4 5'
start_replica 2 --silence 1000
check "the member that has missed the changes returns" eventually tolerates 2

place
newcomer 6
check "an observer is added" ctl member add "6=$PLACE" --observer
stop_replica 6
stop_replica 5
check "a running and a stopped voter are removed" eventually ctl member set "$(first 3)"
check "the stopped observer stays" eventually has_members '1 2 3 6'
check "the remaining voters tolerate a failure" eventually tolerates 1

stop_replica 4
check "the removed members are added again" ctl member set "$(first 5)"
for id in 4 5; do start_replica $id --silence 1000; done
check "those members vote with their old data directories" eventually tolerates 2

follower=$(ctl --json status | jq '.leader % 3 + 1')
check "all voters but one follower are removed" eventually ctl member set "$(cut -d , -f "$follower" <<<"$ENSEMBLE")"
check "that follower leads" eventually leads "$follower"
check "the data is there" test "$(ctl get /file)" == one
finish
