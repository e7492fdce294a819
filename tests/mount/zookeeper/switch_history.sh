#!/bin/bash
# The history begins with the switch from ZooKeeper. The tree of the switch is not shown as that of an earlier time.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"

configure_hosts 1
write_zookeeper 1 --znode /config --znode /config/value=old
switch_hosts from 1
eventually ctl set /config/value new
check "export refuses a time before the switch" prints 1 'does not go back so far' ctl export --at -1h / "$WORK/tar"
check "so does revert" prints 1 'does not go back so far' ctl revert --to -1h /config
check "log lists the changes since the switch" prints 0 'changed /config/value' ctl log -r --since 1h /
check "revert takes ZooKeeper's last zxid" ctl revert --to 0x100000004 /config
check "and brings back its data" test "$(ctl get /config/value)" == old
finish
