#!/bin/bash
# The archive's replica authenticates ZooKeeper clients against a KDC, with the libraries and plug-ins that it carries.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/archive.common"

make_archive "$WORK/archive"
PACT_BIN=$WORK/archive/bin PACT_TESTS=$PACT_TESTS "$(dirname "$0")/../zookeeper/zookeeper_kerberos.sh" | sed 's/^/    /'
status=${PIPESTATUS[0]}
((status != 77)) || skip "the test of Kerberos cannot run here"
check "the test of Kerberos passes" test "$status" = 0
finish
