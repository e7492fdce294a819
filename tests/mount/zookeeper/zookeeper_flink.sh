#!/bin/bash
# Two unmodified Flink JobManagers elect their leader on three replicas, and note their jobs and checkpoints there. A job
# (FlinkSum.java) runs while leaders of the replicas and of the JobManagers are killed. Each new JobManager must resume the job
# from its latest checkpoint, and the result must count each number once.
# Label: soak
# shellcheck source=tests/mount/support/conda_systems.common
. "$(dirname "$0")/../support/conda_systems.common"
command -v javac >/dev/null || skip "the package default-jdk-headless is not installed"
download apache-flink-libraries=2.2.0
ports=$(free_ports 4) mnt=$WORK/mnt
jars="$(dirname "$(find "$PREFIX" -name 'flink-dist-*.jar')")/*"
export FLINK_CONF_DIR=$WORK
# The package has Flink's classes without its scripts, which would open Java's modules and compute the sizes of the memory.
opens=(--add-opens=java.base/java.{lang,net,io,nio,time,util,util.concurrent}"=ALL-UNNAMED")
flink=(java "${opens[@]}" -Xmx512m -Dlog4j2.level=WARN -cp "$jars")

cat >"$WORK/config.yaml" <<END
$(manual_settings high-availability | sed "s,/shared/flink,$WORK,")
high-availability.zookeeper.client.session-timeout: 20 s
execution.checkpointing.dir: file://$WORK/checkpoints
execution.checkpointing.interval: 1 s
jobmanager.rpc.address: 127.0.0.1
jobmanager.bind-host: 127.0.0.1
rest.address: 127.0.0.1
rest.bind-address: 127.0.0.1
taskmanager:
  host: 127.0.0.1
  bind-host: 127.0.0.1
  cpu.cores: 1
  memory:
    framework: {heap.size: 128m, off-heap.size: 128m}
    task: {heap.size: 256m, off-heap.size: 0m}
    network: {min: 64m, max: 64m}
    jvm-overhead: {min: 192m, max: 192m}
    jvm-metaspace.size: 256m
    managed.size: 16m
END

start_jobmanager() { # I
    supervise "jobmanager-$1" "${flink[@]}" org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint \
        --configDir "$WORK" -D rest.port=$((ports + $1 - 1)) -D high-availability.jobmanager.port=$((ports + $1 + 1))
}

# The leader writes its address into a znode.
leading() {
    local port
    port=$(grep -aoP '127.0.0.1:\K\d+' "$mnt/flink/default/leader/dispatcher/connection_info") && echo $((port - ports - 1))
}
is_leading() { [[ $(leading) == "$1" ]]; }
both_are_candidates() { [[ $(find "$mnt/flink/default/leader/latch" -mindepth 1 | wc -l) == 2 ]]; }
mount_shows() { [[ $(find "$mnt/flink/default/execution-plans" -name "$job") ]]; }

leader_says() { local i && i=$(leading) && http "http://127.0.0.1:$((ports + i - 1))/jobs/$1" | jq -er "$2"; } # PATH FILTER
has_checkpoint() { leader_says "$job/checkpoints" ".latest.completed.id // 0 | select(. >= $1)" >"$WORK/checkpoint"; }
checkpoints_go_on() { eventually has_checkpoint 1 && eventually has_checkpoint $(($(<"$WORK/checkpoint") + 3)); }
has_restored() { leader_says "$job/checkpoints" ".latest.restored.id >= $1"; }

check "the job is compiled" compile FlinkSum "$jars" || finish
start_served
start_mount "$mnt"
start_jobmanager 1
start_jobmanager 2
supervise taskmanager "${flink[@]}" org.apache.flink.runtime.taskexecutor.TaskManagerRunner --configDir "$WORK"
check "the mount shows two candidates" eventually both_are_candidates || finish
check "one of them leads" eventually leader_says overview '.jobs == []' || finish
check "a client finds the leader and submits the job" \
    "${flink[@]}" org.apache.flink.client.cli.CliFrontend run --detached "$WORK/FlinkSum.jar" "$WORK/result" "$WORK/hurry" || finish
job=$(leader_says overview '.jobs[0].jid')
check "the mount shows the job" eventually mount_shows
check "the job makes checkpoints" checkpoints_go_on || finish

for round in 1 2; do
    leader_dies
    check "round $round: the leader of the replicas dies, and the job makes checkpoints" checkpoints_go_on
    old=$(leading) || fail "no JobManager leads"
    checkpoint=$(<"$WORK/checkpoint")
    crash "jobmanager-$old"
    check "the leading JobManager is killed: the other takes over" eventually is_leading $((3 - old))
    check "it resumes the job from checkpoint $checkpoint or a later one" eventually has_restored "$checkpoint"
    check "the job makes checkpoints" checkpoints_go_on
    check "the killed JobManager is a candidate again" eventually both_are_candidates
done

touch "$WORK/hurry"
check "the job finishes" eventually leader_says "$job" '.state == "FINISHED"'
check "it has counted and added each number once" test "$(<"$WORK/result")" = "1000000 $((1000000 * 1000001 / 2))"
check "the mount no longer shows the job" eventually not mount_shows
end_systems
check "the replicas agree" eventually same_digests
stop_mount "$mnt"
stop_ensemble
finish
