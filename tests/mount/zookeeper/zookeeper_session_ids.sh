#!/bin/bash
# Session ids do not repeat after a restore or in a new ensemble, and a reconnect adds nothing to the count of requests.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

port=$(free_ports 1)
open_sessions() { # NAME
    begin "$1"
    for _ in 1 2 3; do
        is "$1: a session begins" new "$1" connect "$port"
        zk "$1" session_id >>"$WORK/ids"
        zk "$1" close >/dev/null
        is "$1: the session has ended" expired "$1" connect "$port"
    done
}
start_anew() {
    stop_ensemble
    rm -r "$WORK/data-1"
    start_ensemble 1 --zookeeper "$port" "$@"
}

start_ensemble 1 --zookeeper "$port"
open_sessions before
ctl backup "$WORK/backup" >/dev/null
open_sessions after
for name in restored again; do
    start_anew --restore "$WORK/backup"
    open_sessions $name
done
start_anew
open_sessions new
check "all ids differ" test "$(sort -u "$WORK/ids" | wc -l)" == 15

for answer in new again; do is "a client connects" $answer new connect "$port"; done
is "the client writes" /mine new create /mine '' ephemeral
id=$(zk new session_id)
is "the znode names its owner" "$id" new stat /mine owner
check "pactctl shows that id, with one request" test "$(ctl --json sessions | jq "select(.id == $id).requests")" == 1
ctl lock /held "$PACT_BIN/pactctl" -s "$SERVERS" locks >"$WORK/locks"
{ read -r heading && read -r row; } <"$WORK/locks"
heading=${heading#*ZXID} row=${row#*0x}
check "the columns of pactctl locks fit such an id" test "$(wc -c <<<"ZXID${heading%PATH}")" == "$(wc -c <<<"0x${row%/held}")"
finish
