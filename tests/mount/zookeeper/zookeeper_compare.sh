#!/bin/bash
# A replica is compared with Debian's ZooKeeper; see zookeeper_compare.common.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/zookeeper/zookeeper_compare.common
. "$(dirname "$0")/zookeeper_compare.common"
installed java || skip
[[ $(dpkg-query -Wf '${Version}' libzookeeper-java 2>/dev/null) == 3.8.0-* ]] || skip "libzookeeper-java 3.8.0 is not installed"

compare_with 3.8.0 /usr/share/java/zookeeper.jar "$(dirname "$0")"
finish
