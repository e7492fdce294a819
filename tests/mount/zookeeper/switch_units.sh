#!/bin/bash
# With --unit, a switch stops no other unit, and the way back leaves a ZooKeeper that serves, or fails.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/zookeeper/user_systemd.common
. "$(dirname "$0")/user_systemd.common"

write_program() { write_unit "$1" "$2" '[Service]' 'ExecStart=/bin/sleep infinity'; } # NAME DEPENDENCY
main_pid() { systemctl show --value --property MainPID "$1"; }
zookeeper_pids() { find "$group" -path '*/zookeeper.service/cgroup.procs' -exec cat {} +; }
zookeeper_has_ended() { [[ ! $(zookeeper_pids) ]]; }
switch_unit() { convert "$1" 1 --unit zookeeper "${@:2}"; }
write_on_pactd() { start_members 1 && eventually ctl set /app "$1" && stop_members 1; }

configure_hosts 1
write_zookeeper 1
# Like Debian's, this unit stays active without a process.
write_unit zookeeper '[Service]' Type=forking RemainAfterExit=yes GuessMainPID=no "ExecStart=/usr/bin/setsid -f $(zookeeper_command 1)"
systemctl start zookeeper
eventually all_serve 1 || fail "ZooKeeper does not serve"

echo "# units that would stop too"
for dependency in Requisite BindsTo PartOf Requires; do
    write_program broker "$dependency=zookeeper.service"
    systemctl start broker
    check "$dependency is refused" prints 1 "broker.service would stop with zookeeper.service: replace its $dependency=" switch_unit from -n
done
write_program consumer PartOf=broker.service && systemctl start consumer
broker=$(main_pid broker)
check "so is a unit behind that one" prints 1 'consumer.service would stop' switch_unit from --accept broker.service
check "and nothing has stopped" eval 'all_serve 1 && systemctl is-active broker consumer'
write_program broker Wants=zookeeper.service
echo Wants=backup.service >>"$units/default.target" # systemd knows only the units that another unit names.
write_program backup Requires=zookeeper.service
check "a unit that does not run is a warning" prints 0 'backup.service cannot start without ZooKeeper' switch_unit from
check "after the remedy, the broker stays" test "$(main_pid broker)" == "$broker"

echo "# the way back"
write_on_pactd new
systemctl start backup
eventually zookeeper_has_ended
check "a unit that has started ZooKeeper's is not stopped" prints 1 'backup.service would stop' switch_unit to
systemctl stop backup
check "the unit is active without ZooKeeper" systemctl is-active zookeeper
check "the command succeeds" switch_unit to
check "and ZooKeeper serves by then" all_serve 1
pids=$(zookeeper_pids) && systemctl start backup
check "the command again" switch_unit to
check "leaves that ZooKeeper alone" test "$(zookeeper_pids)" == "$pids"
systemctl stop backup

echo "# a ZooKeeper that cannot start"
switch_unit from --anew &>/dev/null && write_on_pactd newer
write_unit zookeeper '[Service]' ExecStart=/bin/false
check "fails the way back" prints 1 "ZooKeeper has this host's data, but its unit has failed" switch_unit to
finish
