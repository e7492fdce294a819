#!/bin/bash
# An unmodified Pulsar broker and its bookie use three replicas. A client sends messages while leaders of the replicas and the
# broker are killed. A new broker must deliver each acknowledged message once, and in order.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"

set_up_metadata() {
    local store
    store=zk:$(served_at)/pulsar
    run_java pulsar org.apache.pulsar.PulsarClusterMetadataSetup --cluster test --metadata-store "$store" \
        --configuration-metadata-store "$store" --web-service-url http://127.0.0.1:8080 --broker-service-url pulsar://127.0.0.1:6650
}

start_broker() { # NAME
    start_server "$1" 'messaging service is ready' java @pulsar/options org.apache.pulsar.PulsarBrokerStarter -c pulsar/broker.conf
}

has_brokers() { ctl ls /pulsar/loadbalance/brokers >brokers && [[ $(wc -l <brokers) == "$1" ]]; }
ledgers() { ctl ls -R /pulsar/ledgers | grep -c '/L[0-9]'; }

prepare pulsar --add-opens=java.base/{java.io,java.nio,sun.net}=ALL-UNNAMED
manual_settings metadataStoreUrl >>pulsar/broker.conf
manual_settings metadataServiceUri >>pulsar/bookkeeper.conf
start_served
must "the metadata is set up" set_up_metadata
start_server bookie 'Started component bookie-server' java @pulsar/options org.apache.bookkeeper.server.Main -c pulsar/bookkeeper.conf
start_broker first-broker
start_work messages java @pulsar/options Messages write
must "messages are sent" work_goes_on messages
work_outlives_leaders messages
check "the broker is registered" has_brokers 1

crash first-broker
leader_dies
must "it dies with the leader of the replicas: its znode goes" eventually has_brokers 0
start_broker second-broker
must "messages are sent to a new broker" work_goes_on messages
check "no request has failed" stop_work messages
check "all $(steps messages) messages are delivered once, and in order" lists_all_steps messages run_java pulsar Messages read
check "the replicas have a ledger for every two messages" test "$(ledgers)" -ge $(($(steps messages) / 2))
finish_systems
