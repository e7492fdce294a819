#!/bin/bash
# The repairs of pactfs-operations(7) append a line to pactd.conf. They work on hosts that init and join set up, and
# they can be run again.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

append() { echo "$2" >>"$WORK/$1/pactd.conf"; }
has_saved() { grep -q '^members = .*2=[^,]*/voter' "$WORK/$1/pactd.conf.saved/members"; }

found
join_members 2
on 1 create /kept yes >/dev/null
eventually has_saved 1 || fail "the first host does not save the members"
eventually at 2 get /kept || fail "the second member lacks the file"
stop 1 2

if [[ ${PACT_SOAK:-} ]]; then
    echo "# the first host gets a copy of the survivor's data"
    rm -r "$WORK/1/data"
    cp -a "$WORK/2/data" "$WORK/1"
    append 1 'adopt = yes'
    start 1
    stop 1
    append 1 'adopt = yes'
    start 1 2
    check "both members vote, with the ensemble of their first day" eventually have_voters 1 2
    stop 1 2
fi

echo "# the majority is lost"
append 1 'recover = yes'
start 1
check "the survivor leads" eventually have_voters 1
at 1 create /later yes >/dev/null
stop 1
append 1 'recover = yes'
start 1
check "the second time changes nothing" logged 1 'recover is ignored: this replica is the only one that votes'
check "the survivor leads again" eventually have_voters 1
gives "it has all writes" $'kept\nlater' at 1 ls /

if [[ ${PACT_SOAK:-} ]]; then
    echo "# the ensemble grows, and loses its majority again"
    rm -r "$WORK/2"
    join_members 2
    stop 1 2
    start 1
    check "the old lines do not act" logged 1 'recover is ignored: it acts once'
    stop 1
    append 1 'recover = yes'
    start 1
    check "a new line acts" eventually have_voters 1
fi
stop 1

echo "# the last line counts"
rm -r "$WORK/1/data"
append 1 "restore = $WORK/wrong"
append 1 "restore = $WORK/right"
exits_naming() { ! timeout 60 "$PACT_BIN/pactd" --config "$WORK/1/pactd.conf" 2>"$WORK/out" && grep "$1" "$WORK/out"; }
check "the later of two backups is read" exits_naming "the backup $WORK/right: No such file"
finish
