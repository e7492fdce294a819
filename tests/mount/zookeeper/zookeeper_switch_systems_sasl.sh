#!/bin/bash
# A running Kafka and a running HBase switch from ZooKeeper 3.9 to pactd and back; see there_and_back.common. Both systems
# authenticate with SASL, and Kafka protects its znodes with ACLs.
# Label: soak
# shellcheck source=tests/mount/zookeeper/systems/there_and_back.common
. "$(dirname "$0")/systems/there_and_back.common"
jaas=-Djava.security.auth.login.config=$SYSTEMS/jaas.conf

refuses_strangers() {
    java @kafka/options -Dzookeeper.sasl.client=false \
        org.apache.zookeeper.ZooKeeperMain -server "$ZK_SERVERS" create /kafka/brokers/stranger &>stranger.log
    has_logged stranger 'Insufficient permission'
}

use_zookeeper 3.9
ZK_JAVA_OPTIONS+=("$jaas" -Dzookeeper.fips-mode=false) # In that mode, which is the default, ZooKeeper 3.9 has no DIGEST-MD5.
PACTD_OPTIONS+=(--zookeeper-sasl "$SYSTEMS/jaas.conf")
configure_hosts 3 authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
prepare_systems "$jaas"
echo zookeeper.set.acl=true >>kafka/zookeeper.properties
start_on_zookeeper
check "HBase uses SASL" has_logged master-1 'DIGEST-MD5'
go_there
check "on pactd, a client without a password cannot change Kafka's znodes" refuses_strangers
go_back
check "nor can it on ZooKeeper" refuses_strangers
finish
