#!/bin/bash
# The options for four-letter commands from other hosts, for the ensemble's name and for long session timeouts.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

# from_afar WORD PACTD-OPTION...: prints the answer to a command that comes from another address than loopback's. Both ends are in a
# network namespace of their own.
from_afar() {
    # shellcheck disable=SC2016  # The inner shell expands these.
    unshare -n bash -c 'ip link set lo up && ip address add 192.0.2.1/32 dev lo || exit
        "$PACT_BIN/pactd" --id 1 --data "$1" --ensemble 1=127.0.0.1:0:0 --zookeeper 192.0.2.1:2181 --zookeeper-plain "${@:3}" 2>"$1.log" &
        until grep -qs "serving on port" "$1.log"; do kill -0 $! && sleep 0.02 || exit; done
        exec 3<>/dev/tcp/192.0.2.1/2181 && echo "$2" >&3 && cat <&3
        kill $! && wait' - "$(mktemp -d "$WORK/afar.XXXXXX")" "$@"
}

export PACT_BIN
check "mntr is refused by default" grep -q whitelist <(from_afar mntr)
check "a listed command is answered" grep -q zk_znode_count <(from_afar mntr --zookeeper-words 'conf, mntr')
check "another command is still refused" grep -q whitelist <(from_afar cons --zookeeper-words 'conf, mntr')
check "a star allows every command" grep -q queued= <(from_afar cons --zookeeper-words '*')
check "each line of conf has a value" not grep -v '^[A-Za-z]*=.' <(from_afar conf --zookeeper-words conf)
check "a session lasts at least 4 seconds by default" grep -qx minSessionTimeout=4000 <(from_afar conf --zookeeper-words conf)
pactd_refuses '"mnrt" is not a four-letter command' --zookeeper-words conf,mnrt
pactd_refuses 'the list is empty' --zookeeper-ensemble ' '
pactd_refuses 'is for --zookeeper-tls' --zookeeper-crl /dev/null
pactd_refuses 'from 1000 to 604800000' --zookeeper-timeouts 1000-604800001

port=$(free_ports 1)
begin a
start_pactd --zookeeper "$port" --zookeeper-timeouts 1000-86400000
is "a client asks for an hour" new a connect "$port" 3600000
is "every ensemble name is accepted by default" "done" a auth ensemble any
stop_pactd

start_pactd --zookeeper "$port" --zookeeper-ensemble blue,green --zookeeper-timeouts 1000-86400000
is "the client asks for an hour again" again a connect "$port" 3600000
is "the client gets the hour" 3600000 a negotiated
begin b
is "another client asks for a week" new b connect "$port" 604800000
is "the operator's maximum applies" 86400000 b negotiated
is "a listed ensemble name is accepted" "done" a auth ensemble green
is "another name closes the connection" "broken: closed" a auth ensemble red
check "the log has the name" grep -q 'warn .*expects the ensemble "red"' "$WORK/pactd.log"
stop_pactd

start_pactd --zookeeper "$port"
is "a session with a long timeout survives a restart" again b connect "$port" 604800000
is "the default maximum is five minutes" 300000 b negotiated
stop_pactd

# With a port for peers, a new member waits a second for an existing ensemble.
ports=$(free_ports 2)
ENSEMBLE=1=127.0.0.1:$ports:$((ports + 1))
begin early
start_replica 1 --zookeeper "$port"
eventually grep -q 'serving on port' "$WORK/replica-1.log" || fail "the replica does not start"
timed is "a client waits while a new replica founds its ensemble" new early connect "$port"
stop_replica 1

ports=$(free_ports 9) ENSEMBLE=''
for i in 1 2 3; do
    ENSEMBLE+=${ENSEMBLE:+,}$i=127.0.0.1:$((ports + i - 1)):$((ports + i + 2))
done
rm -r "$WORK/data-1"
for i in 1 2 3; do
    start_replica $i --zookeeper $((ports + i + 5))
done
# shellcheck disable=SC2317  # called by eventually
read_config() {
    [[ $(zk "founder$1" connect $((ports + $1 + 5))) =~ ^(new|again)$ ]] || return
    zk "founder$1" get /zookeeper/config | tee "$WORK/config" | not grep ^broken
}
for i in 1 2 3; do
    begin founder$i
    eventually read_config $i || fail "replica $i does not serve"
    check "replica $i of a new ensemble lists three servers" grep -q 'server.1=.*server.2=.*server.3=' "$WORK/config"
done
stop_ensemble
finish
