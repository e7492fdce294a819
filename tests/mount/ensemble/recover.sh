#!/bin/bash
# pactd --recover, --adopt and --restore as an operator uses them: from a configuration file, and by root on the data
# directory of a service. tests/sim/test_members.c tests every case of the underlying rule.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"

token() { ctl lock /lock printenv PACTFS_LOCK_ZXID; }
logged() { grep -qE -e "$2" "$WORK/replica-$1.log"; }
# ends_with TEXT I OPTION...: replica I exits by itself with status 1, and prints TEXT
ends_with() {
    local status=0
    timeout 60 "$PACT_BIN/pactd" --id "$2" --data "$WORK/data-$2" --ensemble "$ENSEMBLE" --key "$KEYS/replica.key" \
        "${@:3}" 2>"$WORK/ended" || status=$?
    cat "$WORK/ended"
    ((status == 1)) && grep -qe "$1" "$WORK/ended"
}
all_of() { [[ -d $2 && ! $(find "$2" ! -user "$1") ]]; } # USER DIRECTORY

KEYS=$WORK/keys
mkdir "$KEYS"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
ctl create /kept yes >/dev/null
check "all replicas have the data" eventually same_digests
stop_replica 1
check "--recover is refused while the others have a leader" ends_with 'refused: the ensemble has a leader' 1 --recover
ctl create /lost yes >/dev/null
before=$(token)
stop_ensemble

echo "# the survivor goes on"
chown nobody "$WORK/data-1" # The files in the directory belong to root, as after a copy.
echo 'recover = yes' >"$WORK/pactd.conf"
start_replica 1 --config "$WORK/pactd.conf"
check "the survivor leads" eventually leads 1
check "it has its own data" test "$(ctl get /kept)" = yes
check "it lacks what only the others had" not ctl stat /lost
check "its log says what may be lost" logged 1 'without the members 2 3.*zxid [0-9a-f]+ of 20.*may be lost'
check "its tokens are above those of the lost members" test "$(token)" -gt "$before"
check "the files that root wrote are the directory owner's" all_of nobody "$WORK/data-1"
check "a lost member that comes back ends" ends_with 'has gone on without this data directory' 2
check "that member does not start again" ends_with 'another ensemble has taken the place' 2

echo "# it grows again, with the option in every configuration"
start_newcomer() { start_replica "$1" --config "$WORK/pactd.conf"; }
rm -r "$WORK"/data-[23]
without 2
without 3
add 2
add 3
ctl create /later yes >/dev/null
ctl backup "$WORK/backup" >/dev/null
before=$(token)
stop_ensemble
for i in 1 2 3; do start_newcomer $i; done
check "after a restart all three are members" eventually all_follow
for i in 1 2 3; do check "replica $i has ignored the option" logged $i 'recover is ignored: it acts once'; done
stop_ensemble

echo "# all addresses change"
echo 'adopt = yes' >>"$WORK/pactd.conf"
for i in 1 2 3; do
    place
    with $i "$PLACE"
    CLIENT_PORTS[i]=${PLACE##*:}
done
list_servers
for i in 1 2 3; do start_newcomer $i; done
check "the members meet at their new addresses" eventually all_follow
check "the list has the new addresses" eventually logged 1 "the members are 1=.*,3=$PLACE/voter"
check "no data is lost" test "$(ctl get /later)" = yes
stop_ensemble

echo "# one backup is restored twice"
mkdir "$WORK/service"
chown nobody "$WORK/service"
KEYS=''
for round in first second; do
    DATA=$WORK/service/$round
    start_pactd --restore "$WORK/backup"
    eventually ctl stat /later || fail "the $round restore has no data"
    after=$(token)
    check "tokens of the $round restore are above all before" test "$after" -gt "$before"
    before=$after
    stop_pactd
    check "the directory of the $round restore is the service's" all_of nobody "$DATA"
done
finish
