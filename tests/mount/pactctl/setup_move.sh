#!/bin/bash
# Members of a cluster that init and join set up get new addresses, and no vote is lost or gained.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit 1

session() { grep '^session ' client.mnt/.pact/session; }

found
join_members 2 3
on 1 invite | on client join - >/dev/null

echo "# the first host, whose file lists only itself, is moved by hand while the others are down"
stop 1 2 3
sed -i '/^ensemble/s/127.0.0.1/127.0.0.11/; $a adopt = yes' 1/pactd.conf
start 1
check "the replica names --recover" eventually logged 1 'cannot change which members vote.*--recover' || finish
check "and does not lead" not on 1 -s 127.0.0.11:7181 health
start 2 3
check "it rejoins at its new address" eventually lists_members 127.0.0.{11,2,3}:7181
check "and says that the rest of its list is ignored" eventually logged 1 'differs from the recorded members'
check "an unchanged list causes no warning" not logged 2 'differs from the recorded members'

echo "# mistakes"
echo 'listen = 127.0.0.2' >>2/pactd.conf
cp 2/pactd.conf before
exits 1 "not an address of this host" on 2 host move 192.0.2.1
exits 1 "would share a port" on 2 host move 127.0.0.3
exits 2 "an address is HOST" on 2 host move 'a b'
exits 1 "runs no replica" on client host move 127.0.0.9
exits 2 "OLD=NEW" on 2 host renumber 127.0.0.9
exits 2 "without ports" on 2 host renumber 127.0.0.2=127.0.0.9:1:2
exits 1 "give all pairs" on 2 host renumber 127.0.0.2=127.0.0.3
status_is 1 on 2 host renumber 127.0.0.8=127.0.0.9
check "the file is unchanged" cmp before 2/pactd.conf
check "the replica runs on" eventually at 2 health

echo "# host move"
mount_host client
before=$(session)
check "a member moves, also to other ports" on 2 host move 127.0.0.12:7282:7182
replica_has_ended 2
start 2
check "the cluster records the address" eventually lists_members 127.0.0.11:7181 127.0.0.12:7182 127.0.0.3:7181
gives "a second run changes nothing" '{"changed":false,"started":false,"commands":[]}' on 2 -j host move 127.0.0.12
check "another host learns the address" eventually grep -qx 127.0.0.12:7182 client/servers
check "its mount writes" mkdir client.mnt/moved
check "with the same session" test "$(session)" = "$before"
stop_mount "$WORK/client.mnt"

echo "# host renumber"
pairs=(127.0.0.11=127.0.1.1 127.0.0.12=127.0.1.2 127.0.0.3=127.0.1.3)
for host in 1 2 3; do eventually grep -q '^members.*127.0.0.12' $host/pactd.conf.saved/members; done
stop 1 2 3
for host in 1 2 3 client; do check "host $host is renumbered" on $host host renumber "${pairs[@]}"; done
start 1 2 3
check "the members meet" eventually lists_members 127.0.1.1:7181 127.0.1.2:7182 127.0.1.3:7181
for host in 1 2 3 client; do
    check "host $host finds the tree" on $host stat /moved
    check "a second run changes nothing there" grep '"changed":false' <(on $host -j host renumber "${pairs[@]}")
done
check "init can still be repeated" on 1 init 127.0.1.1
stop 1 2 3
finish
