#!/bin/bash
# The same random requests go to a replica and to Debian's ZooKeeper, and the replies and events must agree. The differences that
# remain are the list in pactfs-zookeeper(7). SEEDS="N ..." repeats a run, and STEPS sets the length of each seed.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
here=$(cd "$(dirname "$0")" && pwd)
export PYTHONDONTWRITEBYTECODE=1
installed java || skip
[[ $(dpkg-query -Wf '${Version}' libzookeeper-java 2>/dev/null) == 3.8.0-* ]] || skip "libzookeeper-java 3.8.0 is not installed"

ours=$(free_ports 2) theirs=$((ours + 1))
printf '%s\n' "dataDir=$WORK/zookeeper" "clientPort=$theirs" clientPortAddress=127.0.0.1 admin.enableServer=false forceSync=no \
    maxSessionTimeout=300000 maxClientCnxns=0 >"$WORK/zoo.cfg"
java -XX:TieredStopAtLevel=1 -Dzookeeper.extendedTypesEnabled=true \
    -Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider -cp /usr/share/java/zookeeper.jar \
    org.apache.zookeeper.server.ZooKeeperServerMain "$WORK/zoo.cfg" >"$WORK/zookeeper.log" 2>&1 &
zookeeper=$!
start_pactd --zookeeper "$ours"
# shellcheck disable=SC2317  # called by eventually
has_mode() (exec 3<>"/dev/tcp/127.0.0.1/$theirs" && printf srvr >&3 && timeout 2 grep -q ^Mode <&3)
eventually has_mode || fail "ZooKeeper does not start"

first=$((RANDOM * 100))
for seed in ${SEEDS:-$(seq "$first" $((first + $(repeated 50) - 1)))}; do
    check "seed $seed gives the same replies and events" python3 "$here/zookeeper_compare.py" "$ours" "$theirs" "${STEPS:-400}" "$seed"
done
check "each listed difference exists" python3 "$here/zookeeper_differences.py" "$ours" "$theirs" \
    "$here/../../../docs/reference/zookeeper.md"
kill "$zookeeper"
wait "$zookeeper"
stop_pactd
finish
