#!/bin/bash
# Hosts with real systemd switch from Debian's ZooKeeper to pactd and back: with the commands of docs/from-zookeeper.md, and with the
# playbook of docs/ansible.md. A client keeps its session through all steps. STEPS may name the steps to run.
# Label: soak
# shellcheck disable=SC2317 # The steps are called by name.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
[[ -e /usr/share/java/zookeeper.jar && ${JAVA_HOME:-} ]] || skip "libzookeeper-java or default-jdk is not installed"

: "${STEPS:=refuse_without_settings add_settings abort_rehearsal play_there play_back switch_by_hand}"
export PATIENCE=240 ON_SECONDS=240
cfg=/etc/zookeeper/conf/zoo.cfg java=$(realpath "$JAVA_HOME") writes=0

# The hosts use the Java of this machine.
add_zookeeper() {
    local directory
    for directory in "$java" /etc/java-* /usr/share/java; do
        mkdir -p "$(disk "$1")$directory" && mount --bind -o ro "$directory" "$(disk "$1")$directory"
    done
    printf '%s\n' tickTime=2000 initLimit=30 syncLimit=15 maxSessionTimeout=3000000 dataDir=/var/lib/zookeeper clientPort=2181 \
        admin.enableServer=false server.{1=10.0.0.1,2=10.0.0.2,3=10.0.0.3}:2888:3888 | put "$1" $cfg
    put "$1" /var/lib/zookeeper/myid <<<"$1"
    put "$1" /etc/hosts <<<$'127.0.0.1 localhost\n10.0.0.1 host1\n10.0.0.2 host2\n10.0.0.3 host3'
    put "$1" /etc/systemd/system/zookeeper.service <<END
[Service]
User=zookeeper
ExecStart=$java/bin/java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp /usr/share/java/zookeeper.jar \\
    org.apache.zookeeper.server.quorum.QuorumPeerMain $cfg
Restart=always
[Install]
WantedBy=multi-user.target
END
}

server_of() { on "$1" timeout 10 bash -c 'exec 3<>/dev/tcp/127.0.0.1/2181 && printf srvr >&3 && cat <&3'; }
serves_with() { # zookeeper|pactd H...
    local h
    for h in "${@:2}"; do [[ $(server_of "$h") == *'Mode: '* ]] && unit_is "$h" "$1" active || return; done
}
enabled_units() { on "$1" systemctl is-enabled zookeeper pactd pactfs@mnt-pact | xargs; }
mount_has_last_write() { [[ $(on "$1" cat /mnt/pact/mine) == "$writes" ]]; }
run_playbook() { COMMAND=pactfs_switch_to=$1 play '' "${@:2}"; }

client_goes_on() { # zookeeper|pactd
    check "all hosts serve with $1" eventually serves_with "$1" 1 2 3
    is "the client has its session" again client connect 2181 3000000
    is "the client has its ephemeral, with the last write" "$writes" client get /mine
    zk client set /mine $((++writes)) >/dev/null
    [[ $1 == pactd ]] || return 0
    for h in 1 2 3 4; do check "the mount of host $h shows the next write" eventually mount_has_last_write "$h"; done
}

refuse_without_settings() {
    check "the playbook refuses replicas without the settings" not run_playbook pactd
    check "and names them" grep -aq 'pactd.conf lacks zookeeper = [^ ]*:2181' "$WORK/played"
    client_goes_on zookeeper
}

add_settings() {
    for h in 1 2 3; do
        on "$h" pactctl from-zookeeper -n "$cfg" 2>/dev/null | grep ' = ' >>"$(disk "$h")/etc/pactfs/pactd.conf"
        follow "$h" from-zookeeper.md 'from-zookeeper -n'
    done
    check "a prepared replica can restart beside ZooKeeper" on 2 systemctl restart pactd
}

abort_rehearsal() {
    follow 3 from-zookeeper.md 'from-zookeeper --unit'
    shut_down 3 && boot 3
    check "after a reboot, the replica still waits" eventually status_has 3 'waits for these members: 1 2'
    check "and ZooKeeper stays down" unit_is 3 zookeeper inactive
    follow 3 from-zookeeper.md 'to-zookeeper --unit'
    check "after the abort, the replica is a member again" eventually have_votes 1 2 3
    client_goes_on zookeeper
}

play_there() {
    check "the playbook switches to pactd" run_playbook pactd
    check "with a rehearsal" grep -aq 'Rehearse on one follower' "$WORK/played"
    client_goes_on pactd
    check "only the units of pactfs are enabled" test "$(enabled_units 1)" == 'disabled enabled enabled'
    check "a second run succeeds" run_playbook pactd
    check "and changes nothing" has_changed_nothing 3
}

play_back() {
    check "the playbook switches back" run_playbook zookeeper
    client_goes_on zookeeper
    check "only ZooKeeper's unit is enabled" test "$(enabled_units 1)" == 'enabled disabled disabled'
    check "no stale tree is mounted" not on 1 test -e /mnt/pact/mine
}

switch_by_hand() {
    for h in 3 1; do follow "$h" from-zookeeper.md 'from-zookeeper --unit'; done
    on 2 pactctl from-zookeeper --unit zookeeper "$cfg" >"$WORK/last-conversion"
    check "the last conversion confirms that the cluster serves" grep 'The cluster serves, with [1-9]' "$WORK/last-conversion"
    client_goes_on pactd
}

prepare_hosts
for h in 1 2 3 4; do
    new_host $h
    ((h == 4)) || add_zookeeper $h
    boot $h
    on $h dpkg --install /root/pactfs.deb >"$WORK/said" 2>&1 || fail "host $h does not install the package"
    ((h == 4)) || on $h sh -c 'useradd --system zookeeper && chown -R zookeeper: /var/lib/zookeeper && systemctl -q enable --now zookeeper'
done
check "pactctl sets up the cluster" found_cluster
on 1 pactctl invite | on 4 pactctl join - >"$WORK/said" || fail "host 4 does not join"
eventually serves_with zookeeper 1 2 3 || fail "ZooKeeper does not serve"
python3() { exec ip netns exec host1 python3 "$@"; }
begin client
unset -f python3
is "a client connects to ZooKeeper" new client connect 2181 3000000
is "the client creates an ephemeral" /mine client create /mine 0 ephemeral
for step in $STEPS; do
    echo "# $step"
    "$step"
done
finish
