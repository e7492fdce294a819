#!/bin/bash
# A ZooKeeper client that exceeds a limit gets an error, the log names the limit, and nothing is changed.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

logged() { check "the log says: $1" grep -q "warn .*ZooKeeper client 127.0.0.1:[0-9]*: .*$1" "$WORK/pactd.log"; }
letters() { head -c "$1" /dev/zero | tr '\0' x; }

port=$(free_ports 1)
start_pactd --zookeeper "$port"
begin a
is "a client connects" new a connect "$port"
is "a directory is created" /d a create /d

echo "# multi"
is "a multi with too many operations fails" "error -8" a create_many /d/ 16385
logged "multi with more than 16384 operations"
is "a multi that is too large fails" "error -8" a create_many /d/ 3 6000000
logged "request of 18000[0-9]* bytes; the limit is 17825792"
is "a multi with a long name fails" "error -8" a create_many "/d/$(letters 8191)" 11
logged "name that is longer than 8192 bytes: /d/xxx"
is "the failed multis have created nothing" 0 a stat /d children
is "the largest multi succeeds" "done" a create_many /d/ 16384
is "the largest multi has created its znodes" 16384 a stat /d children

echo "# single requests"
is "a long path is refused" "error -8" a create "$(printf '/%s' {1000..1900})"
logged "path that is longer than 4096 bytes"
is "a reserved name is refused" "error -8" a create /.pact
logged "reserved path.*/.pact"
is "a long ACL is refused" "error -114" a restrict /d x509 "$(letters 17000)"
logged "ACL that is .* longer than 16384 bytes"
is "data of 1 MiB is stored" 1 a set_large /d/0 1048576
is "data of more than 16 MiB is refused" "error -8" a set_large /d/0 16777217
logged "data of more than 16777216 bytes: /d/0"
is "a request of 20 MB is refused" "error -8" a set_large /d/0 20000000
is "the connection is still usable, and the data is unchanged" 1 a stat /d/0 version

echo "# replies"
is "a reply of 30 MiB arrives" 30 a get_many /d/0 30
is "a reply of 10 GiB fails as a lost connection" "error -4" a get_many /d/0 10240
logged "reply has more than"
is "a read may not be as large as a write" "error -8" a get_many /d/0 100000

echo "# closed connections"
is "a frame with a negative length closes the connection" closed a raw ffffffff
logged "frame claims -1 bytes"
is "the session continues after the bad frame" again a connect "$port"
is "a frame without a header closes the connection" closed a raw 0000000100
logged "request has no header"
is "the session continues after the short frame" again a connect "$port"
is "too many credentials are refused" "error -115" a auth digest "$(letters 4050):secret"
logged "ids exceed 4096 bytes"

echo "# values that Java's client cannot read"
zk a connect "$port" >/dev/null
zk a create /value >/dev/null
stop_pactd
start_pactd --zookeeper "$port" --zookeeper-max-write 1100K
is "the client returns" again a connect "$port"
is "the largest value for Java is written" 1 a set_large /value 1048487
check "that causes no warning" not grep 'jute.maxbuffer.*/value' "$WORK/pactd.log"
is "a larger value is written" 2 a set_large /value 1048488
logged "jute.maxbuffer to read the 1048488 bytes of /value"
is "a write above the option fails" "error -8" a set_large /value 1200000
logged "exceeds --zookeeper-max-write: /value"
is "a multi counts as a whole" "error -8" a create_many /part 2 600000
is "nothing has changed" 2 a stat /value version
check "the option does not limit pactctl" ctl set /value - < <(letters 1200000)
is "the option does not limit reads" 1200000 a read_ahead /value 1
logged "jute.maxbuffer to read the 1200000 bytes of /value"
for size in 0 1023 18M much; do pactd_refuses 'not a size from 1K to 17M' --zookeeper-max-write $size; done
stop_pactd
finish
