#!/bin/bash
# Interrupts from-zookeeper and to-zookeeper at each of their writes.
# Label: soak
STRIDE=1
# shellcheck source=tests/mount/zookeeper/switch_interrupted.common
. "$(dirname "$0")/switch_interrupted.common"
