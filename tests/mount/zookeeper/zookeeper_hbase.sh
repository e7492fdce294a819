#!/bin/bash
# An unmodified HBase uses three replicas. A client writes while leaders of the replicas, the active master and a region server
# are killed. No acknowledged row is lost. The master's page about ZooKeeper works with the option that the manual names.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
# shellcheck source=tests/mount/zookeeper/systems/hbase/hbase.common
. "$SYSTEMS/hbase/hbase.common"

has_children() { [[ $(ctl ls "$1" | wc -l) == "$2" ]]; } # PATH COUNT
dump_has() { http http://127.0.0.1:16011/zk.jsp >dump && [[ $(grep -c "$2" dump) == "$1" ]]; } # COUNT PATTERN

prepare_hbase 15000
start_served
start_hbase
work_outlives_leaders rows

check "the dump names both masters" dump_has 2 '^ localhost,1600[12],'
check "it lacks the replicas' statistics" dump_has 3 'not in the whitelist'
restart_served --zookeeper-words stat
check "with the word stat, it has them" dump_has 3 'Zookeeper version'
check "both region servers have kept their sessions" has_children /hbase/rs 2
check "the second master still stands by" not has_become_active 2

crash master-1
leader_dies
must "the active master dies with the leader of the replicas: the other takes over" eventually has_become_active 2
must "rows are written" work_goes_on rows
crash region-1
leader_dies
must "a region server dies with the leader of the replicas: its znode goes" eventually has_children /hbase/rs 1
must "rows are written" work_goes_on rows
check_rows
check "each namespace has its znode, besides HBase's own two" has_children /hbase/namespace $(($(steps rows) / 10 + 2))
finish_systems
