#!/bin/bash
# Two unmodified ClickHouse servers keep a ReplicatedMergeTree on three replicas whose leaders die. Both servers must
# have each row once, and a mount shows the table's replicas.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
for program in clickhouse-server clickhouse-client; do command -v $program >/dev/null || skip "the package $program is not installed"; done
ports=$(free_ports 4) mnt=$WORK/mnt rows=120

start_clickhouse() { # I
    local home=$WORK/clickhouse-$1
    mkdir "$home"
    cat >"$home/config.xml" <<END
<yandex>
  <logger><console>1</console><level>warning</level></logger>
  <listen_host>127.0.0.1</listen_host>
  <tcp_port>$((ports + $1 - 1))</tcp_port>
  <interserver_http_host>127.0.0.1</interserver_http_host>
  <interserver_http_port>$((ports + $1 + 1))</interserver_http_port>
  <path>$home/data/</path>
  <mark_cache_size>5368709120</mark_cache_size>
  $(manual_settings '<node>' | sed "s/>a</>127.0.0.1</; s/2181/$((base + $1 - 1))/")
  <users><default><password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></default></users>
  <profiles><default/></profiles>
  <quotas><default/></quotas>
</yandex>
END
    (cd "$home" && exec clickhouse-server --config-file config.xml) >"$home.log" 2>&1 &
    eventually sql "$1" 'SELECT 1' || fail "ClickHouse $1 does not start"
}

sql() { clickhouse-client --host 127.0.0.1 --port $((ports + $1 - 1)) --query "$2" </dev/null; }
has_all() { [[ $(sql "$1" 'SELECT count(), uniqExact(n) FROM t') == "$rows"$'\t'"$rows" ]]; }
# A server whose replica was killed has to begin a new session. ClickHouse recognises a repeated insert by its content.
insert_all() { for ((n = 0; n < rows; n++)); do eventually sql $((n % 2 + 1)) "INSERT INTO t VALUES ($n)" || return 1; done; }
mount_shows() { [[ $(cd "$mnt/tables/t/replicas" && echo *) == 'server1 server2' ]]; }

start_served
start_mount "$mnt"
for i in 1 2; do
    start_clickhouse $i
    check "server $i makes the table" sql $i "CREATE TABLE t (n UInt32) ENGINE = ReplicatedMergeTree('/tables/t', 'server$i') ORDER BY n"
done
check "the mount shows both" eventually mount_shows
insert_all &
inserts=$!
leaders_die 2
check "$rows inserts on both in turns, while the leader dies twice" wait $inserts
for i in 1 2; do check "server $i has each row once" eventually has_all $i; done
check "parts are merged" eventually sql 1 'OPTIMIZE TABLE t'
check "the replicas agree" eventually same_digests
finish
