#!/bin/bash
# Machines are rolled back to snapshots. The last copy of the later writes is kept, and superseded data is set aside.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit 1

take_snapshot() { stop "$1" && cp -a "$1" "$1.snapshot" && start "$1"; }
roll_back() { rm -r "$1" && mv "$1.snapshot" "$1"; }
has_failed() { eventually has_exited "${REPLICA_PIDS[$1]}" && ! wait "${REPLICA_PIDS[$1]}" && unset "REPLICA_PIDS[$1]"; }
names_backup() { at "$1" health --strict | grep -F "member 3 keeps writes that its leader lacked in the backup $backup"; }
names_no_backup() { at "$1" health >line && ! grep backup line; }
replace() { on 1 join --replace 1 - <invitation; }
epoch_at() { at "$1" -j health | jq -e .epoch; }

found
take_snapshot 1
mv 1.snapshot founder
eventually have_voters 1
join_members 2 3

echo "# two of three members are rolled back"
for host in 1 2; do take_snapshot $host && eventually have_voters 1 2 3; done
at 3 create /acknowledged x >/dev/null
epoch=$(epoch_at 3)
freeze "${REPLICA_PIDS[3]}"
stop 1 2
for host in 1 2; do roll_back $host; done
until start 1 2 && eventually have_voters 1 2 && (($(epoch_at 1) > epoch + 1)); do stop 1 2; done
kill -CONT "${REPLICA_PIDS[3]}"
check "the third exits" has_failed 3
backup=$(echo "$WORK"/3/data/contradicted-*)
check "and names its backup" logged 3 "kept in the backup $backup" || finish
gives "which only the replica's user can read" 600 stat -c %a "$backup"
start 3
check "it rejoins" eventually have_voters 1 2 3
check "without the write" not at 3 stat /acknowledged
for host in 1 2 3; do check "health names the backup on host $host" eventually names_backup $host; done
gives "also as JSON" "[{\"id\":3,\"file\":\"$backup\"}]" jq -c .last_copies <(at 1 -j health)
check "the backup restores the write" at 3 revert --force --from "$backup" /
gives "on the others too" x at 1 get /acknowledged
mv "$backup" .
for host in 1 2 3; do check "host $host forgets a backup that was moved away" eventually names_no_backup $host; done

echo "# the first host is rolled back to the time when it was alone"
stop 1
eventually have_voters 2 3
on 2 invite --replica >invitation
check "join --replace succeeds on a member that is only stopped" replace
check "and keeps its data" test -s 1/data/meta
mv founder 1.snapshot
roll_back 1
start 1
check "the replica exits" has_failed 1
cp -a 1 interrupted
check "join --replace succeeds" replace
check "and sets the data aside" test ! -e 1/data/meta -a -s 1/data/former-2*/meta
rm -r 1 && mv interrupted 1 && mkdir 1/data/former-partial && mv 1/data/meta 1/data/former-partial
check "it finishes an interrupted command" replace
check "which leaves no log behind" not compgen -G '1/data/log-*'
start 1
check "the replica votes again" eventually have_voters 1 2 3
stop 1 2 3
finish
