#!/bin/bash
# The failover controllers of two unmodified NameNodes use three replicas, with a digest ACL. A client makes directories through
# killed leaders of the replicas, a requested failover, a restore of the ensemble and a killed NameNode. No directory is lost.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
package=org.apache.hadoop.hdfs mnt=$WORK/mnt

tool() { run_java hdfs -Dn=1 "$package.$1" "${@:2}"; } # CLASS ARGUMENT...
start_namenode() { start_server "namenode-$1" 'RPC up at' java @hdfs/options -Dn="$1" $package.server.namenode.NameNode; }
start_controller() {
    start_server "controller-$1" 'Successfully transitioned' java @hdfs/options -Dn="$1" $package.tools.DFSZKFailoverController
}

api() { http "http://127.0.0.1:987$1/$2" "${@:3}"; } # I PATH [OPTION...]
has_state() { [[ $(api "$1" 'jmx?qry=Hadoop:service=NameNode,name=NameNodeStatus' | jq -r '.beans[0].State') == "$2" ]]; }
is_active_alone() { has_state "$1" active && has_state $((3 - $1)) standby; }
make_directory() { api 1 "webhdfs/v1/$1?op=MKDIRS" -X PUT || api 2 "webhdfs/v1/$1?op=MKDIRS" -X PUT; }
directories() { api "$1" 'webhdfs/v1/?op=LISTSTATUS' | jq -r '.FileStatuses.FileStatus[].pathSuffix' | sort -n; }

restore() { # BACKUP
    local i
    stop_ensemble
    rm -r "$WORK"/data-[123]
    SERVED_OPTIONS=(--restore "$1")
    for i in 1 2 3; do start_on $i; done
    eventually all_follow || fail "the restored ensemble does not begin"
}

prepare hdfs --add-opens=java.base/java.lang=ALL-UNNAMED
hadoop_settings hdfs ha.zookeeper.quorum
mkdir -p hdfs/webapps/{hdfs,static} # The jars lack the web pages.
start_served
must "the filesystem is formatted" tool server.namenode.NameNode -format -force
cp -r hdfs/data-{1,2}
must "the controllers' znode is created" tool tools.DFSZKFailoverController -formatZK -force
for i in 1 2; do
    start_namenode $i
    start_controller $i
done
must "the first NameNode is active, and the second stands by" is_active_alone 1
start_mount "$mnt"
check "the lock has the ACL" grep -x 'digest:hdfs:[^,]*' <(attribute acl "$mnt/hadoop-ha/ns/ActiveStandbyElectorLock")
stop_mount "$mnt"

start_steps directories make_directory
work_outlives_leaders directories
check "there was no failover" not has_logged controller-2 'to active state'
must "the ensemble is backed up" ctl backup "$WORK/backup"
must "a failover is requested" tool tools.DFSHAAdmin -failover n1 n2
check "the NameNodes have changed places" is_active_alone 2
must "directories are made" work_goes_on directories

echo "# a restore as the manual describes it, from a backup that names the other NameNode"
for i in 1 2; do stop_server controller-$i; done
restore "$WORK/backup"
for i in 2 1; do start_controller $i; done
check "the second NameNode is still the only active one" is_active_alone 2
must "directories are made" work_goes_on directories

crash controller-2
crash namenode-2
leader_dies
must "the active NameNode dies with the leader of the replicas: the other takes over" eventually has_state 1 active
must "directories are made" work_goes_on directories
check "the client ends" stop_work directories
check "all $(steps directories) directories are there" lists_all_steps directories directories 1
finish_systems
