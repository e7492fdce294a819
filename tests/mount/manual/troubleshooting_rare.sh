#!/bin/bash
# Provokes the warnings of the manual that need an unusual or wrong list of members.
. "$(dirname "$0")/../support/setup.common"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
cd "$WORK" || fail "no directory"

echo "# the saved members"
found
mount_host 1
mount --bind 1/servers 1/servers
join_members 2 3
logs_quote 1.mnt.log 'list of servers cannot'
umount 1/servers
stop_mount "$WORK/1.mnt"
eventually grep -q 3= 3/pactd.conf.saved/members
stop 3
sed -i '$s/$/,damage/' 3/pactd.conf.saved/members
mount --bind -o ro 3/pactd.conf.saved 3/pactd.conf.saved
rm -r 3/data
start 3
logs_quote replica-3.log 'list of members is damaged'
logs_quote replica-3.log 'cannot save the members'
umount 3/pactd.conf.saved
stop 1 2 3

echo "# wrong lists"
start_ensemble 3
eventually all_follow || fail "the ensemble does not begin"
IFS=, read -r first second third <<<"$ENSEMBLE"
again() { # ID LIST OPTION...
    [[ ! ${REPLICA_PIDS[$1]:-} ]] || kill_replica "$1"
    ENSEMBLE=$2 start_replica "$1" "${@:3}"
}
"$PACT_BIN/pactctl" -s "$SERVERS" member add 4=127.0.0.4:7281:7181 --observer >/dev/null 2>&1 &
eventually eval 'ctl status | grep 127.0.0.4'
kill_hard $!
ctl member remove 4 >/dev/null
eventually same_digests
again 3 "$first,$second,${third%:*}:7000"
logs_quote replica-3.log 'If the replica has moved'
again 3 "$first,$third"
logs_quote replica-3.log 'differs from the recorded members'
again 3 "$first,$third,5=127.0.0.5:7281:7181" --adopt
logs_quote replica-3.log 'are not yet those'
kill_replica 1
kill_replica 2
again 3 "$third" --adopt
logs_quote replica-3.log 'cannot change which members vote'
kill_replica 3
rm -r data-1 && cp -a data-3 data-1
again 1 "$ENSEMBLE" --adopt
logs_quote replica-1.log 'adopt: nobody leads'
kill_replica 1
rm -r data-?
for id in 1 2 3; do again $id "$ENSEMBLE"; done
{ eventually ctl mkdir -p /x && eventually same_digests; } || fail "the second ensemble does not begin"
kill_replica 3
again 2 "$first,$second,5=127.0.0.5:7281:7181"
logs_quote replica-2.log 'of other members than'
for id in 1 2; do kill_replica $id; done
if [[ ! ${PACT_SANITIZED:-} ]] && installed faketime; then
    # shellcheck disable=SC2016  # The inner shell expands it.
    LD_PRELOAD=$(faketime -m now sh -c 'echo $LD_PRELOAD') FAKETIME=-30d DONT_FAKE_MONOTONIC=1 again 1 "$ENSEMBLE" --recover
    logs_quote replica-1.log 'behind the last entry'
    kill_replica 1
fi

echo "# members that do not fit"
rm -r data-?
start_ensemble 7
eventually all_follow || fail "the third ensemble does not begin"
IFS=, read -r first second third fourth _ <<<"$ENSEMBLE"
"$PACT_BIN/pactd" --id 2 --data twin --ensemble "2=127.0.0.2:7281:7181,3=${second#*=},9=127.0.0.9:7281:7181" 2>twin.log &
logs_quote replica-2.log 'say that they are'
kill_hard $!
kill_replica 4
rm -r data-4
again 4 "$fourth,8=127.0.0.8:7281:7181,9=127.0.0.9:7281:7181"
logs_quote replica-4.log 'does not found a new'
kill_replica 4
ctl member remove 7
logs_quote replica-7.log 'it can be stopped'
for id in 1 5 6 7; do kill_replica $id; done
kill_replica 3
rm -r data-3 && cp -a data-1 data-3
outdated=${ENSEMBLE/$second/${second%:*}:7000}
again 3 "${outdated%,*}" --adopt
logs_quote replica-3.log 'adopt waits'
peer_address() { cut -d: -f1,2 <<<"${1#*=}"; }
"$PACT_TESTS/garbling_member" "$(peer_address "$first")" "$(peer_address "$second")" &
logs_quote replica-2.log 'a message from member'
kill_hard $!
stop_ensemble
finish
