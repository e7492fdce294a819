#!/bin/bash
# A running Kafka and a running HBase switch from ZooKeeper 3.8 to pactd and back; see there_and_back.common.
# Label: soak
# shellcheck source=tests/mount/zookeeper/systems/there_and_back.common
. "$(dirname "$0")/systems/there_and_back.common"

use_zookeeper 3.8
configure_hosts 3
prepare_systems
start_on_zookeeper
go_there
go_back
finish
