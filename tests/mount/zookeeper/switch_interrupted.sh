#!/bin/bash
# Interrupts from-zookeeper and to-zookeeper at a sample of their writes, which the seed chooses.
STRIDE=17
# shellcheck source=tests/mount/zookeeper/switch_interrupted.common
. "$(dirname "$0")/switch_interrupted.common"
