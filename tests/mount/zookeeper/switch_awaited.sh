#!/bin/bash
# A replica that awaits a switch leaves the port to ZooKeeper, whatever was tried on its cluster. A cluster that serves a tree of its own
# keeps serving with zookeeper-way-back.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

restart_with() { # OPTION...
    stop_members "${!REPLICA_PIDS[@]}"
    PACTD_OPTIONS=("$@")
    start_members 1
    eventually ctl sync
}
is_closed() { ! ask_host "$1" ruok; }

configure_hosts 1
restart_with --zookeeper-await-switch
check "a cluster that begins with the option does not serve" is_closed 1

restart_with
begin trial
is "without the option, a client can try the cluster" new trial connect "${ZK_PORTS[1]}"
zk trial create /tried >/dev/null && zk trial close >/dev/null
restart_with --zookeeper-await-switch --zookeeper-way-back
check "the client's znode does not open the port" is_closed 1
restart_with --zookeeper-way-back
check "zookeeper-way-back alone serves a tree of clients" eventually all_serve 1
ctl rm /tried
restart_with --zookeeper-way-back
check "but no tree that clients have left empty" is_closed 1
stop_replica 1

echo "# after the switch"
PACTD_OPTIONS=(--zookeeper-await-switch)
configure_hosts 3
for i in 1 2 3; do write_zookeeper $i; done
switch_hosts from 1 2 3
check "the converted members serve" eventually all_serve 1 2 3
stop_members 2
rm -r "$WORK/data-2"
start_members 2
check "so does a member that has lost its disk" eventually all_serve 2
finish
