#!/bin/bash
# A ZooKeeper runs in a network of its own, with its port in its server's line, as in the Docker image. The check warns of that. After
# the manual's steps, pactd serves only at the published address. The test's own network is the host's.
[[ ${PACT_OWN_NAMESPACE:-} ]] || PACT_OWN_NAMESPACE=1 exec unshare --mount --propagation private --net bash "$0"
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
installed java || skip
[[ -e ${ZK_CLASSPATH%%:*} ]] || skip "libzookeeper-java is not installed"
ip link set lo up && ip address add 192.0.2.1/32 dev lo

zoo=$WORK/zoo-1 copy=$WORK/zoo-1/zoo.cfg
trial() { "$PACT_BIN/pactctl" --config-dir "$WORK/etc" from-zookeeper -n "$copy"; }
answers_at() { "${@:3}" bash -c "exec 3<>/dev/tcp/$1/$2 && printf srvr >&3 && timeout 5 grep -a ^Mode <&3"; } # HOST PORT [WRAPPER...]
configure_member() {
    printf '%s\n' 'id = 1' "data = $WORK/data-1" "ensemble = $ENSEMBLE" >"$WORK/etc/pactd.conf"
    settings=$(trial 2>/dev/null | grep '^ .* = ')
    echo "$settings" >>"$WORK/etc/pactd.conf"
}

configure_hosts 1 'server.1=localhost:2888:3888;2181' && sed -i /^clientPort/d "$copy"
write_zookeeper 1
mkdir "$WORK/etc"
{ sed "s|$zoo|/mnt|" "$copy" && echo audit.enable=true; } >"$zoo/inner.cfg"
# shellcheck disable=SC2016 # The inner shell expands the words.
ZK_WRAPPER=(unshare --net --mount sh -c 'ip link set lo up && mount --bind "$0" /mnt && exec "$@"' "$zoo")
ZK_JAVA_OPTIONS+=(-Djute.maxbuffer=4096)
ZK_CFG=/mnt/inner.cfg start_zookeepers 1
eventually answers_at 127.0.0.1 2181 nsenter --net --target "${ZK_PIDS[1]}" || fail "ZooKeeper does not serve"

configure_member
check "the server is found by its data" prints 0 'zookeeper-max-write = 4096' trial
check "and its own zoo.cfg counts too" prints 0 audit.enable=true trial
check "the check warns of the container" prints 0 "warning: ZooKeeper runs in a container, whose addresses are not the host's" trial
printf '%s\n' clientPort=12181 clientPortAddress=127.0.0.1 >>"$copy"
check "the warning has the copy's address and port" prints 0 'zookeeper = 127.0.0.1:12181 must be the published address' trial
check "and pactd.conf needs them" prints 0 'lacks zookeeper = 127.0.0.1:12181' trial

configure_member
stop_zookeepers 1
check "the host is converted" convert from 1
start_replica 1 --config "$WORK/etc/pactd.conf"
check "pactd serves at the published address" eventually answers_at 127.0.0.1 12181
check "but not at the host's other address" not answers_at 192.0.2.1 12181
check "nor at the container's port" not answers_at 127.0.0.1 2181
stop_replica 1
finish
