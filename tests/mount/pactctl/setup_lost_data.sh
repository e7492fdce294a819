#!/bin/bash
# Hosts that init and join set up lose their data. Each pactd.conf has only the members of its host's first day.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

has_saved() { grep -q "^members = .*$2" "$WORK/$1/pactd.conf.saved/members"; }
members_of() { at "$1" -j status | grep -oE '"id":[0-9]+' | tr -dc '0-9\n' | xargs; }

found
join_members 2 3
on 1 create /kept yes >/dev/null
for host in 1 2 3; do check "host $host saves the members" eventually has_saved $host '3=[^,]*/voter'; done
stop 1 2 3

echo "# the first host boots alone, without its data"
rm -r "$WORK/1/data"
start 1
gives "the replica knows the other members" '1 2 3' members_of 1
check "the replica says why it founds no cluster" eventually logged 1 'has no data, and waits for the other members'
start 2 3
check "the replica rejoins" eventually have_voters 1 2 3
gives "the replica has the tree" yes at 1 get /kept
stop 1 2 3

echo "# the operator's own list counts"
rm -r "$WORK/1/data"
sed -i 's/^ensemble = .*/&,7=127.0.0.7:7281:7181/' "$WORK/1/pactd.conf"
start 1
gives "a changed ensemble overrides the saved members" '1 7' members_of 1
stop 1
rm -r "$WORK"/1/{data,pactd.conf,servers,*.key}
found
gives "init forgets the members of an earlier cluster" 1 members_of 1
stop 1
finish
