#!/bin/bash
# Two unmodified Spark masters elect their leader and keep their state on three replicas. An application (SparkSums.java) runs
# while leaders of the replicas and of the masters are killed. Each new master must know the application and give it a new
# executor, and every result must be right.
# Label: soak
# shellcheck source=tests/mount/support/conda_systems.common
. "$(dirname "$0")/../support/conda_systems.common"
command -v javac >/dev/null || skip "the package default-jdk-headless is not installed"
download pyspark=4.1.2
ports=$(free_ports 5) mnt=$WORK/mnt leading=''
masters=spark://127.0.0.1:$ports,127.0.0.1:$((ports + 1))
SPARK_HOME=$(dirname "$(find "$PREFIX" -type d -name jars)")
export SPARK_HOME SPARK_CONF_DIR=$WORK SPARK_LOCAL_IP=127.0.0.1 SPARK_SCALA_VERSION=2.13

cat >"$WORK/spark-defaults.conf" <<END
$(manual_settings spark.deploy)
spark.master.rest.enabled   false
spark.ui.enabled            false
spark.executor.memory       512m
END

start_master() { # I
    supervise "master-$1" "$SPARK_HOME/bin/spark-class" org.apache.spark.deploy.master.Master --host 127.0.0.1 \
        --port $((ports + $1 - 1)) --webui-port $((ports + $1 + 1))
}

master_says() { http "http://127.0.0.1:$((ports + $1 + 1))/json/" | jq -er "$2"; } # I FILTER
is_alive() { master_says "$1" '.status == "ALIVE"' >/dev/null; }
alive() { if is_alive 1; then echo 1; else is_alive 2 && echo 2; fi 2>/dev/null; }
one_stands_by() { leading=$(alive) && master_says $((3 - leading)) '.status == "STANDBY"'; }
runs_application() { master_says "$1" "[.activeapps[] | [.id, .state]] == [[\"$application\", \"RUNNING\"]] and .aliveworkers == 1"; }
has_completed() { master_says "$(alive)" "[.completedapps[] | [.id, .state]] == [[\"$application\", \"FINISHED\"]]"; }
mount_shows() { [[ -e $mnt/spark/master_status/app_$application ]]; }

sums() { wc -l <"$WORK/sums"; }
has_sums() { (($(sums) >= $1)); }
sums_go_on() { eventually has_sums $(($(sums) + 3)); }
kill_executor() { pkill -9 -P "$(<"$WORK/worker.pid")"; } # The worker can have a second child after a failover.

check "the application is compiled" compile SparkSums "$SPARK_HOME/jars/*" || finish
start_served
start_mount "$mnt"
start_master 1
start_master 2
check "one master leads, and the other stands by" eventually one_stands_by || finish
supervise worker "$SPARK_HOME/bin/spark-class" org.apache.spark.deploy.worker.Worker --cores 1 --memory 1g \
    --work-dir "$WORK/worker" --webui-port $((ports + 4)) "$masters"
: >"$WORK/sums"
start_once driver "$SPARK_HOME/bin/spark-submit" --master "$masters" "$WORK/SparkSums.jar" "$WORK/sums" "$WORK/stop"
driver=$!
check "the application computes" sums_go_on || finish
application=$(master_says "$(alive)" '.activeapps[0].id')
check "the mount shows the application" eventually mount_shows

# A leading master exits when it loses its connection, so the death of a replica can cause an election of the masters too.
# Each such election takes a minute, which is the timeout of Spark's sessions.
for round in 1 2; do
    leader_dies
    check "round $round: the leader of the replicas dies, and the application computes" sums_go_on
    check "one master leads, and the other stands by" eventually one_stands_by || finish
    old=$leading
    crash "master-$old"
    check "the leading master is killed: the other takes over" eventually is_alive $((3 - old))
    check "it has recovered the application and the worker" eventually runs_application $((3 - old))
    check "the executor is killed" kill_executor
    check "the application computes on a new executor" sums_go_on
    check "the killed master returns as a standby" eventually one_stands_by
done

touch "$WORK/stop"
check "the application ends well" wait $driver
check "all $(sums) sums are right" test "$(sort -u "$WORK/sums")" = $((10000 * 10001 / 2))
check "the master lists the application as finished" eventually has_completed
check "the mount no longer shows the application" eventually not mount_shows
end_systems
check "the replicas agree" eventually same_digests
stop_mount "$mnt"
stop_ensemble
finish
