#!/bin/bash
# Interrupts from-zookeeper and to-zookeeper at a sample of their writes, which the seed chooses.
# Label: costly
# Also after a change of: ^(fs/pactctl/(switch|zookeeper)|replica/(backup|store))/|/switch[^/]*$
STRIDE=17
# shellcheck source=tests/mount/zookeeper/switch_interrupted.common
. "$(dirname "$0")/switch_interrupted.common"
