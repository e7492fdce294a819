#!/bin/bash
# All members that init and join set up lose their data. They wait for a backup, and one line on one host restores
# them. There are two members, which is a number that cannot found a new ensemble.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

has_saved() { grep -q '^members = .*2=[^,]*/voter' "$WORK/$1/pactd.conf.saved/members"; }
has_tree() { [[ $(at "$1" get /kept) == yes ]]; }

found
join_members 2
on 1 create /kept yes >/dev/null
on 1 backup "$WORK/backup" >/dev/null || fail "no backup is made"
for host in 1 2; do eventually has_saved $host || fail "host $host does not save the members"; done
stop 1 2
rm -r "$WORK"/[12]/data

start 1 2
for host in 1 2; do check "replica $host founds no empty cluster" eventually logged $host 'wait for a backup'; done
echo "restore = $WORK/backup" >>"$WORK/1/pactd.conf"
stop 1
start 1
check "both members vote after the restore" eventually have_voters 1 2
for host in 1 2; do check "replica $host has the backup" has_tree $host; done
on 1 create /later yes >/dev/null

echo "# the line stays in pactd.conf"
stop 1 2
start 1 2
check "the members meet again after a restart" eventually have_voters 1 2
gives "the backup is not restored again" yes at 2 get /later
stop 1 2
finish
