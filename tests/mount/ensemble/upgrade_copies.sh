#!/bin/bash
# The commands of 1.4.0 and of the last release that copy the whole tree work at the newest state version. The release that has made
# such a backup restores it, and so does today's.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
find_released "$(<"$(dirname "$0")/../../released/last")" || skip "$RELEASED"
last=$RELEASED
find_released ff5f721e || skip "$RELEASED"
python3 -c 'import kazoo' 2>/dev/null || skip "the package python3-kazoo is not installed"
cd "$WORK" || exit 1
old() { PACT_BIN=$RELEASED ctl "$@"; }
has_value() { [[ $(ctl get /file) == "$1" ]]; }

zookeeper=127.0.0.1:$(free_ports 1)
start_ensemble 3 --history 1h
stop_replica 1
start_replica 1 --history 1h --zookeeper "$zookeeper"
has_version() { ctl status | grep "state version $1"; }
check "the ensemble has switched" eventually has_version "$(newest_version)"
check "a ZooKeeper client opens a session with a long id" python3 -c "
from kazoo.client import KazooClient
zk = KazooClient('$zookeeper', timeout=300)
zk.start(60)
zk.create('/file', b'first')
assert zk.client_id[0] > 10**15"
zxid=$(printf 0x%x "$(ctl -j stat /file | jq .mzxid)")

check_copies() { # PROGRAMS BACKUP
    local RELEASED=$1
    echo "# $("$1/pactctl" --version)"
    check "backup works" old backup "$2"
    check "export works" old export / "$2.tar"
    mkdir "$2.tree" && tar -xf "$2.tar" -C "$2.tree" && printf second >"$2.tree/file"
    check "apply works" old apply "$2.tree" /
    check "it has changed the file" has_value second
    check "revert works" old revert --to "$zxid" /
    check "it has brought the value back" has_value first
}
check_copies "$last" by-last
check_copies "$RELEASED" current
status=0
timeout 60 "$RELEASED/pactctl" -s "$SERVERS" watch -r / || status=$?
check "a client that would apply entries is refused" test $status = 1

eventually same_digests
stop_replica 2
stop_replica 3
eventually not ctl health
check "backup --stale works" eventually old backup --stale stale
stop_replica 1

check_restore() { # PROGRAMS BACKUP
    PORT=0
    DATA=$(mktemp -dp "$WORK") PACT_BIN=$1 start_pactd --restore "$WORK/$2"
    check "$("$1/pactd" --version) restores the backup $2" eventually has_value first
    stop_pactd
}
for backup in current stale; do check_restore "$RELEASED" $backup; done
for backup in current stale by-last; do check_restore "$PACT_BIN" $backup; done
check_restore "$last" by-last
finish
