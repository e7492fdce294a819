#!/bin/bash
# Two unmodified Kafka brokers use three replicas, with SASL and ACLs. A client writes while leaders of the replicas and Kafka's
# controllers are killed, a deleted topic is reverted, and the cluster migrates to KRaft. No acknowledged write is lost.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
# shellcheck source=tests/mount/zookeeper/systems/kafka/kafka.common
. "$SYSTEMS/kafka/kafka.common"
mnt=$WORK/mnt topic=/kafka/brokers/topics/records

znode_says() { ctl get "$1" | jq -e "$2"; } # PATH CONDITION
is_controller() { znode_says /kafka/controller ".brokerid == $1"; }
both_are_in_sync() { znode_says "$topic/partitions/0/state" '.isr | length == 2'; }
manual_finds_topic() { example zookeeper-systems.md topic_id | sed "s,/mnt/pact,$mnt," | bash; }

broker_returns() { # I FILE...
    start_broker "$@"
    must "broker $1 returns, and catches up" eventually both_are_in_sync
    must "records are written" work_goes_on records
}

controller_dies() { # I
    must "broker $1 is the controller" is_controller "$1"
    crash "broker-$1"
    leader_dies
    must "it dies with the leader of the replicas: the other broker takes over" eventually is_controller $((3 - $1))
    must "records are written" work_goes_on records
    broker_returns "$1" kafka/zookeeper.properties
}

restart_brokers() { # FILE...
    local i
    for i in 1 2; do
        stop_server broker-$i
        broker_returns $i "$@"
    done
}

start_kraft() { # FILE...
    cat kafka/{controller,quorum}.properties "$@" >kafka/kraft.properties
    run_java kafka kafka.tools.StorageTool format --ignore-formatted --config kafka/kraft.properties \
        --cluster-id="$(ctl get /kafka/cluster/id | jq -r .id)" >/dev/null || fail "the controller's directory is not formatted"
    start_server kraft 'Kafka Server started' java @kafka/options kafka.Kafka kafka/kraft.properties
}

prepare_kafka -Djava.security.auth.login.config="$SYSTEMS/jaas.conf"
echo zookeeper.set.acl=true >>kafka/zookeeper.properties
start_served --zookeeper-sasl "$SYSTEMS/jaas.conf" --zookeeper-require-auth
start_mount "$mnt"
start_kafka
check "only Kafka may change the topic" test "$(attribute acl "$mnt$topic")" = sasl:service:cdrwa,world:anyone:r
check "the manual's command finds the topic's data" manual_finds_topic
work_outlives_leaders records
controller_dies 1

echo "# a revert"
# Brokers ignore the state of a partition if its version has gone back.
version=$(attribute version "$mnt$topic/partitions/0/state") before=$(ctl sync)
check "the failover has raised the partition's version" test "$version" -gt 0
must "the topic's znodes are deleted" ctl rm -r $topic
must "they are reverted" ctl revert --to "$before" $topic
check "the version has not gone back" test "$(attribute version "$mnt$topic/partitions/0/state")" -ge "$version"
controller_dies 2

echo "# the migration to KRaft"
echo zookeeper.metadata.migration.enable=true >>kafka/zookeeper.properties
start_kraft kafka/zookeeper.properties
restart_brokers kafka/{quorum,zookeeper}.properties
must "KRaft copies the metadata" eventually has_logged kraft 'Completed migration of metadata'
check "KRaft's controller has taken over" is_controller 100
work_outlives_leaders records
check "that controller still writes to the replicas" eventually ctl stat "/kafka/config/clients/client-$(steps records)"
echo process.roles=broker >kafka/role.properties
restart_brokers kafka/{quorum,role}.properties
stop_server kraft
start_kraft
must "records are written without ZooKeeper's settings" work_goes_on records
check_records
finish_systems
