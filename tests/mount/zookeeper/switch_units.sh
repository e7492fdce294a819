#!/bin/bash
# With --unit, a switch stops no other unit, and the way back leaves a ZooKeeper that serves, or fails. A user's systemd in a control
# group of its own stands in for that of the host.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
installed java systemctl || skip
[[ -e ${ZK_CLASSPATH%%:*} ]] || skip "libzookeeper-java is not installed"

units=$WORK/units group=$WORK/cgroup/pact-test-$$
mkdir "$units" "$WORK"/{bin,cgroup,home}
if ! { mount -t cgroup2 none "$WORK/cgroup" && mkdir "$group"; }; then skip "no control group can be made"; fi
# shellcheck disable=SC2317 # The trap calls it.
remove_manager() {
    echo 1 >"$group/cgroup.kill"
    happens_within 30 find "$group" -depth -type d -delete
    umount "$WORK/cgroup"
}
trap 'remove_manager; cleanup' EXIT
mount -t tmpfs none /run && mkdir -p /run/systemd/system /run/user
install /dev/stdin "$WORK/bin/systemctl" <<<$'#!/bin/sh\n'"exec $(command -v systemctl) --user \"\$@\""
export PATH=$WORK/bin:$PATH XDG_RUNTIME_DIR=/run/user XDG_CONFIG_HOME=$WORK/home SYSTEMD_UNIT_PATH=$units

write_unit() { # NAME LINE...
    printf '%s\n' '[Unit]' DefaultDependencies=no "${@:2}" '[Install]' WantedBy=default.target >"$units/$1.service"
    systemctl daemon-reload
}
write_program() { write_unit "$1" "$2" '[Service]' 'ExecStart=/bin/sleep infinity'; } # NAME DEPENDENCY
main_pid() { systemctl show --value --property MainPID "$1"; }
zookeeper_pids() { find "$group" -path '*/zookeeper.service/cgroup.procs' -exec cat {} +; }
zookeeper_has_ended() { [[ ! $(zookeeper_pids) ]]; }
switch_unit() { convert "$1" 1 --unit zookeeper "${@:2}"; }
write_on_pactd() { start_members 1 && eventually ctl set /app "$1" && stop_members 1; }

echo '[Unit]' >"$units/default.target"
# shellcheck disable=SC2016 # The inner shell expands the words.
sh -c 'echo $$ >"$0/cgroup.procs" && exec unshare --cgroup --mount sh -c "$1"' "$group" \
    'mount -t tmpfs none /sys/fs/cgroup && mount -t cgroup2 none /sys/fs/cgroup && exec /lib/systemd/systemd --user' &>"$WORK/manager.out" &
disown
happens_within 30 systemctl daemon-reload || skip "a user's systemd does not start here"

configure_hosts 1
write_zookeeper 1
# Like Debian's, this unit stays active without a process.
write_unit zookeeper '[Service]' Type=forking RemainAfterExit=yes GuessMainPID=no "ExecStart=/usr/bin/setsid -f $(command -v java) \
${ZK_JAVA_OPTIONS[*]} -XX:-UsePerfData -XX:-UseContainerSupport -cp $ZK_CLASSPATH org.apache.zookeeper.server.quorum.QuorumPeerMain $WORK/zoo-1/zoo.cfg"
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
