#!/bin/bash
# A hard link gives access to a file, but not to the file's other names: they can be neither removed nor learned.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
chmod 755 "$WORK"
start_ensemble 1
all=$WORK/all team=$WORK/team
start_mount "$all"
cd "$all" || exit 1

# shellcheck disable=SC2317  # called by check
{
    user() { setpriv --reuid 1234 --regid 1234 --groups 77 "$@"; }
    as_team() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/team.key" "$@"; }
    denied() { [[ $("$@" 2>&1) == *'Permission denied'* ]]; }
    tells_no_secret() { ! "$@" 2>&1 | grep -a 'board\|merger\|offer'; }
    # answers_alike COMMAND [SUFFIX]: for a name that exists outside the grant, and for one that does not
    answers_alike() { diff <(as_team "$1" "/board/merger/offer${2:-}" 2>&1 | sed s/offer/other/) <(as_team "$1" "/board/merger/other${2:-}" 2>&1); }
    team_sees_lock() { as_team locks | grep -q /team/shared; }
}

echo "# a lifetime that a user gives"
mkdir -m 755 etc home closed
mkdir -m 1777 tmp
mkdir -m 777 closed/open
mkdir -m 770 group
chown 1234 home
chgrp 77 group
chmod 700 closed
for directory in etc tmp closed/open group; do
    echo 1 >$directory/f
    chmod 666 $directory/f
    ln $directory/f "home/${directory%/*}"
done
for token in '{ttl=1h}' '{ephemeral}'; do
    check "$token for a file that is also in root's directory" denied user mv home/etc "home/etc$token"
done
# shellcheck disable=SC2016  # The inner shell names itself.
check "nor an owner" denied user sh -c 'mv home/etc "home/new{owner=$$}"'
check "nor if it is root's in a sticky directory" denied user mv home/tmp 'home/tmp{ttl=1h}'
check "nor if it is below a closed directory" denied user mv home/closed 'home/closed{ttl=1h}'
echo 1 >single
check "a rename that only adds a lifetime replaces nothing" test "$("$PACT_TESTS/op" rename single 'single{ttl=1h}' noreplace)" == OK
check "a move without a token is allowed" user mv home/etc home/moved
check "so is a token if a supplementary group may remove the other name" user mv home/group 'home/group{ttl=10ms}'
check "and both names go" eventually test ! -e group/f -a ! -e home/group
check "the other names have stayed" test -e etc/f -a -e tmp/f -a -e closed/open/f

echo "# a lifetime that a team gives"
mkdir -p team board/merger
echo terms >board/merger/offer
ln board/merger/offer team/shared
echo mine >team/one
ln team/one team/two
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null
start_mount "$team" -o "key=$WORK/team.key"
check "for a file that is also outside the grant" denied mv "$team/team/shared" "$team/team/shared{ttl=1h}"
check "for one that is not" mv "$team/team/two" "$team/team/two{ttl=10ms}"
check "whose names both go" eventually test ! -e team/one -a ! -e team/two
start_mount "$WORK/part" -o root=/team
check "a mount of a directory ends no name outside it" denied mv "$WORK/part/shared" "$WORK/part/shared{ttl=1h}"
stop_mount "$WORK/part"

echo "# what the team learns of the other name"
exec 3<board/merger/offer
flock 3
check "a lock is listed by the team's name" eventually team_sees_lock
check "and by no other" tells_no_secret as_team locks
check "nor in the mount" tells_no_secret cat "$team/team/.pact/locks" "$team/.pact/locks"
exec 3<&-
check "attributes" tells_no_secret getfattr -d -m - "$team/team/shared"
check "the stat" tells_no_secret as_team --json stat /team/shared
check "an export" tells_no_secret as_team export /team
check "the past" tells_no_secret find "$team/team/.pact/at/$(ctl digest | cut -d' ' -f1)/"
for command in stat get ls rm whoami; do
    check "pactctl $command confirms no guess" answers_alike $command
done
check "nor does a path below the name" answers_alike stat /below
check "nor a write" not as_team set /board/merger/offer changed
check "the team's name works" as_team set /team/shared changed
check "and its removal leaves the other" as_team rm -r /team/shared
check "as it was" test "$(ctl get /board/merger/offer)" == changed

echo "# the last name in the grant leaves in a directory that the team has not listed"
mkdir team/first team/last
echo text >board/watched && ln board/watched team/first/name && ln board/watched team/last/name
sync "$team"
"$PACT_TESTS/ghost_watch" "$team/team/first/name" >"$WORK/events" 2>"$WORK/watching" &
watcher=$!
started "$WORK/watching" $watcher ready "the watcher"
rm team/first/name
check "the watcher hears of the first name" eventually grep -q ATTRIB "$WORK/events"
mv team/last board/
check "and of the last" eventually grep -q DELETE_SELF "$WORK/events"
kill_hard $watcher

cd / || exit 1
stop_mount "$team"
stop_mount "$all"
stop_ensemble
finish
