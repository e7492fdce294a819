#!/bin/bash
# A member moves to a copy of its machine. The original must not vote beside the copy, but the member can move back.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit 1

has_saved() { grep -q "^members.*,3=127.0.0.$2:[^,]*/voter" "$1/pactd.conf.saved/members"; } # HOST NUMBER
is_at() { lists_members 127.0.0.{1,2,"$1"}:7181 && has_saved "$1" "$1" && has_saved 1 "$1" && has_saved 2 "$1"; }

found
join_members 2 3
eventually is_at 3

echo "# a voter is down during the move"
stop 2 3
clone 3 13
status_is 0 on 13 host move 127.0.0.13
has_said 'replica 2 at 127.0.0.2:7181 does not answer'
check "  and names no other voter" not grep 'replica 1' out
start 13
status_is 0 on 13 host move 127.0.0.13
has_said 'replica 2 at 127.0.0.2:7181 has missed the move'
check "  and names no other voter" not grep 'replica 1' out
start 2
eventually is_at 13
gives "the warning ends when that voter has caught up" 'This host is replica 3, at 127.0.0.13:7281:7181.' on 13 host move 127.0.0.13

echo "# the original returns"
cp 3/pactd.conf before
exits 1 "runs at 127.0.0.13:7181, on a copy" on 3 host move 127.0.0.3
exits 1 "on a copy" on 3 host renumber 127.0.0.1=127.0.0.21
start 3
exits 1 "on a copy" on 3 host move 127.0.0.3
check "its file is unchanged" cmp before 3/pactd.conf
stop 1 13
check "a voter refuses the original" eventually logged 3 'refused by member 2: replica 3 has moved away' || finish
check "so the two elect no leader" not at 2 health

echo "# back to the original, whose vote is needed"
status_is 0 on 3 host move 127.0.0.3
replica_has_ended 3
stop 2
start 3
stop 3 # The request must outlast a start at which nobody has answered.
start 2 3
check "the original votes again" eventually have_voters 2 3
start 1
check "the cluster records its address" eventually is_at 3

echo "# back to a host whose pactd.conf needs no change"
stop 3
start 13
check "the copy is now the one that is refused" eventually logged 13 'has moved away'
status_is 0 on 13 host move 127.0.0.13
replica_has_ended 13
start 13
check "the cluster records the address" eventually is_at 13
stop 1 2 13

echo "# loopback"
sed -i '/^ensemble/s/127.0.0.2:/10.0.0.2:/' 13/pactd.conf
for address in 127.0.0.9 localhost ::1 '[::1]:7282:7182'; do
    exits 1 "cannot reach a loopback address" on 13 host move "$address"
done
exits 1 "cannot reach a loopback address" on 13 host renumber 127.0.0.13=127.0.0.9
finish
