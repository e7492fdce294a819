#!/bin/bash
# A clone leaves without harm to its original. A new or reinstalled host takes the place of a dead member.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit 1

join_as() { on "$1" join --address "127.0.0.$1" "${@:2}" - <invitation; }
is_missed() { at 1 health | grep "member $1 .*(unreachable)" && at 2 health | grep "member $1 .*(unreachable)"; }
is_whole() { on 1 health | grep '3 of 3 members.*1 voter may'; }

found
join_members 2 3

echo "# clones"
on 1 invite | named web join - >/dev/null
cp -a web copy
status_is 0 named copy leave
has_said 'pactctl host revoke web'
check "the original keeps its key" on web ls / || finish
for host in 1 2; do # The first host has no key of its own. Both clones even have the host name of the original.
    clone $host copy-$host
    exits 1 "this host is a clone" on copy-$host host move 127.0.0.9
    status_is 0 on copy-$host leave
    has_said "replica $host at 127.0.0.$host:7181 stays a member"
    gives "the clone is clean" $'data\npactd.conf' ls copy-$host
done
clone 1 9
echo 'listen = 127.0.0.9' >>9/pactd.conf
start 9
check "a clone leaves while its own replica runs" on 9 leave
replica_has_ended 9
stop 3
clone 3 copy-3
eventually is_missed 3
check "a clone leaves while its original is down" named copy-3 leave
start 3
check "all members keep their votes" eventually have_voters 1 2 3

echo "# a dead member"
on 1 invite --once --replica >invitation
exits 1 "replica 3 still runs" join_as 4 --replace 3
exits 1 "no member with this id" join_as 4 --replace 9
exits 2 "takes the id of a replica" join_as 4 --replace 0
stop 3
eventually is_missed 3
status_is 0 join_as 4
has_said 'pactctl member remove 3'
check "that host leaves again" on 4 leave
on 1 invite --once --replica >invitation
for run in first second; do check "the $run join --replace succeeds" join_as 4 --replace 3; done
start 4
check "one of three voters may fail again" eventually is_whole

echo "# a reinstalled host with its data disk"
stop 4
rm -r 4/{*.key,pactd.conf*,servers}
eventually is_missed 3
on 1 invite --once --replica >invitation
exits 1 "add --replace 3" join_as 4
check "the advice works" join_as 4 --replace 3
check "the old data is kept" ls 4/data/former-*/meta
start 4
check "the host votes again" eventually is_whole

echo "# a renamed member that serves is no clone"
cp 4/mount.key former.key
check "it leaves" named 4 leave
replica_has_ended 4
check "its vote is gone" eventually eval 'on 1 health | grep "2 of 2 members"'
check "its key is revoked" not on 1 -k former.key ls /
stop 1 2
finish
