#!/bin/bash
# Each row of the table of ZooKeeper's settings has its effect, or a reason why it needs none.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"

configure_hosts 1
write_zookeeper 1 --znode /zookeeper/quota/app --znode '/zookeeper/quota/app/zookeeper_limits=count=-1,bytes=-1=;countHardLimit=9'
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=server -keyout - >"$WORK/zoo-1/tls.pem" 2>/dev/null
"$PACT_TESTS/zoo_table" >"$WORK/table"
for fate in carried harmless lost; do
    check "the rows that are $fate" python3 "$(dirname "$0")/switch_table.py" $fate "$WORK/table" "$WORK/zoo-1" "${ZK_PORTS[1]}"
done
finish
