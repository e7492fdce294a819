#!/bin/bash
# config-reload and config-render follow the data of a znode that has children, as a topic of Kafka has.
# Label: default
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
/usr/bin/python3 -c 'import kazoo' 2>/dev/null || skip "the package python3-kazoo is not installed"
cd "$WORK" || exit 1
zookeeper=127.0.0.1:$(free_ports 1)
client() { /usr/bin/python3 -c "from kazoo.client import KazooClient; zk = KazooClient('$zookeeper'); zk.start(60); $1; zk.stop()"; }
start_pactd --zookeeper "$zookeeper"
start_mount "$WORK/m"
client "zk.ensure_path('/topics/orders/partitions'); zk.set('/topics/orders', b'old')" && sync m
recipes=()
start() { "$PACT_BIN/pactfs-$1" "${@:2}" & recipes+=($!); }
# The first command also stores a result in the directory that it follows.
start config-reload m/topics sh -c 'date +%N >m/topics/.pact/data; echo >>runs; cp m/topics/orders/.pact/data reloaded'
start config-reload m/topics/orders/.pact/data cp m/topics/orders/.pact/data direct
start config-render --template /dev/null m/topics rendered cat orders/.pact/data
for file in reloaded direct rendered; do eventually grep -qs old $file; done
client "zk.set('/topics/orders', b'new')"
for file in reloaded direct rendered; do check "$file gets the new data" eventually grep -qs new $file; done
check "a command's own result starts no run" not happens_within 2 awk 'END { exit NR <= 2 }' runs
kill "${recipes[@]}"
wait "${recipes[@]}" 2>/dev/null
finish
