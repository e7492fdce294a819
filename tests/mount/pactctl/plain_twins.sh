#!/bin/bash
# The commands of pactctl do what the plain calls on a mount do, or say that they cannot.
# Label: essential
# shellcheck source=tests/mount/support/pactctl.common
# shellcheck disable=SC2016  # The inner shell expands these variables.
. "$(dirname "$0")/../support/pactctl.common"
cd "$WORK" || exit 1
chmod 755 . && cp "$PACT_BIN/pactctl" .
start_pactd
start_mount "$WORK/m"
export PACTFS_SERVERS=$SERVERS
as_user() { setpriv --reuid 1234 --regid 1235 --clear-groups "$@"; }
described() { sync m && find "m/$1" -mindepth 1 -printf '%P %y %m %U %G\n' | sort; }

echo "# owners, groups and modes"
(umask 027 && mkdir -p src/d && : >src/d/f && chown -R 1234 src)
for mode in 0777 2777; do
    install -d -m $mode -g 77 m/{plain,tool}$mode
    as_user sh -ec "umask 027; cd m/plain$mode; mkdir -p d/e t; : >f; : >t/f; flock l true; cp -r $WORK/src a"
    as_user sh -ec "umask 027; at=/tool$mode"'
        ./pactctl mkdir -p $at/d/e; ./pactctl create $at/f x; ./pactctl lock $at/l true; ./pactctl apply src $at/a
        printf "create $at/t\ncreate $at/t/f x\n" | ./pactctl txn -' >/dev/null
    gives "in a directory with mode $mode" "$(described plain$mode)" described tool$mode
done

echo "# lock and flock"
ctl lock /job bash -c 'exec > >(sleep 0.5; cat >drained); echo last'
gives "the last output of a job drains" last cat drained
sync m
status_is 7 flock m/job ./pactctl lock -n -E 7 "$WORK/m/job" true
status_is 7 ctl lock "$WORK/m/job" flock -n -E 7 m/job true
# A host without that mount locks the znode with the whole path.
status_is 7 ctl lock "$WORK/m/job" flock -n -E 7 "m$WORK/m/job" true
for command in ls stat get mkdir rm log; do
    check "$command notices a path in a mount" grep -q 'did you mean /other?' <(ctl $command "$WORK/m/other" 2>&1)
done

echo "# twice at once"
mkdir -p many/{a,b} && touch many/{a,b}/{1..900} && ctl apply --steps many /many >/dev/null
ctl rm -r /many 2>/dev/null &
ctl rm -r /many 2>/dev/null
wait $!
exits 1 "no such" ctl ls /many
finish
