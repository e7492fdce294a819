#!/bin/bash
# The way back fails if a majority of ZooKeeper's voters runs, and does not serve in time.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/zookeeper/user_systemd.common
. "$(dirname "$0")/user_systemd.common"

configure_hosts 3
for i in 1 2 3; do
    write_zookeeper $i
    write_unit zookeeper-$i '[Service]' "ExecStart=$(zookeeper_command $i)"
done
switch_hosts from 1 2 3
eventually ctl set /app new || fail "pactd does not serve"
stop_members 1 2
check "the first host does not wait" convert to 1 --unit zookeeper-1
systemctl kill --signal STOP zookeeper-1 # Its election port stays open.
check "the second host fails" prints 1 'does not serve, although a majority runs' convert to 2 --unit zookeeper-2
finish
