#!/bin/bash
# The data of a limited client's refused request stays out of the log, where it would take the room of the history.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

KEYS=$WORK/keys port=$(free_ports 1)
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 --zookeeper "$port"
{ ctl mkdir /public /own && ctl create /public/notice x && ctl create /own/file x &&
    ctl grant --key-out "$WORK/reader.key" reader /public r &&
    ctl grant --key-out "$WORK/writer.key" writer /own rw; } >/dev/null || fail "the setup"

# says TEXT KEY ARGUMENT...: the output of pactctl with this key contains the text.
says() { [[ $("$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$2.key" "${@:3}" 2>&1) == *"$1"* ]]; }
data() { yes "$1" | tr -d '\n' | head -c "$2"; } # MARK BYTES
is_logged() { grep -rqaF "$1$1" "$WORK"/data-1; }

check "a reader is refused" says 'permission denied' reader set /public/notice - < <(data denied 100000)
check "also with a value of several entries" says 'permission denied' reader set /public/notice - < <(data drafted 3000000)
check "a transaction names its failed line" says 'line 2: permission denied' reader txn - \
    < <(printf 'check /public/notice\nset /public/notice %s\n' "$(data lines 10000)")
check "checks alone succeed" says '2 done' reader txn - \
    < <(printf 'check --absent /public/%s\n' "$(data checked 200)" "$(data checked 210)")
check "a writer is refused outside its grant" says 'permission denied' writer set /public/notice - < <(data outside 100000)
check "and for a wrong version" says 'not the expected one' writer set --if-version 9 /own/file - < <(data outdated 100000)
check "its other writes succeed" "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/writer.key" set /own/file - < <(data accepted 100000)
check "with all their data" cmp <(ctl get /own/file) <(data accepted 100000)

begin client
zk client connect "$port" >/dev/null
is "a ZooKeeper client is refused" 'error -102' client set /public/notice "$(data foreign 10000)"

check "the log has the accepted data" is_logged accepted
for mark in denied drafted lines checked outside outdated foreign; do
    check "the log lacks the data '$mark'" not is_logged $mark
done
stop_ensemble
finish
