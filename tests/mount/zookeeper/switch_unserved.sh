#!/bin/bash
# The way back fails if a majority of ZooKeeper's voters runs, and does not serve in time.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"

# This systemctl starts nothing. A process with an election port stands in for a server that never elects a leader.
mount -t tmpfs none /run && mkdir -p /run/systemd/system "$WORK/bin"
install /dev/stdin "$WORK/bin/systemctl" <<<$'#!/bin/sh\n[ "$1" != show ] || echo loaded'
PATH=$WORK/bin:$PATH
open_election_port() {
    python3 -c 'import signal, socket, sys; port = socket.create_server(("127.0.0.1", int(sys.argv[1]))); signal.pause()' $((ZK_PORTS[$1] + 2)) &
    eventually bash -c ": <>/dev/tcp/127.0.0.1/$((ZK_PORTS[$1] + 2))"
}

configure_hosts 3
for i in 1 2 3; do write_zookeeper $i; done
switch_hosts from 1 2 3
eventually ctl set /app new || fail "pactd does not serve"
stop_members 1 2
open_election_port 1
check "the first host does not wait" convert to 1 --unit zookeeper
open_election_port 2
check "the second host fails" prints 1 'does not serve, although a majority runs' convert to 2 --unit zookeeper
finish
