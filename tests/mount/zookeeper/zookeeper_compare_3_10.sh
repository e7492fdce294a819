#!/bin/bash
# A replica is compared with ZooKeeper 3.10.0; see zookeeper_compare.common. One difference takes five minutes to show.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
# shellcheck source=tests/mount/zookeeper/zookeeper_compare.common
. "$SYSTEMS/../zookeeper_compare.common"

download zookeeper-3.10
compare_with 3.10.0 "$SYSTEMS:$JARS/*" "$SYSTEMS/.."
finish
