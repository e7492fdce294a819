#!/bin/bash
# A replica that finds no local port for its connections stays up, and joins when there are ports again. The test also
# shows that the linker has left nanomsg's guard (proto/net/nanomsg_guard.h) in the real program.
[[ ${NO_FREE_PORT_INSIDE:-} ]] || NO_FREE_PORT_INSIDE=1 exec unshare --net bash "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

reserve() { echo "$1" >/proc/sys/net/ipv4/ip_local_reserved_ports; }
serves_again() { [[ $(grep -c 'serving on port' "$WORK/replica-1.log") == 2 ]]; }

ip link set lo up
reserve '' || skip "ports cannot be reserved"
start_ensemble 3
stop_replica 1
reserve "$(tr '\t' - </proc/sys/net/ipv4/ip_local_port_range)"
start_replica 1
check "the replica starts without a free port" eventually serves_again
reserve ''
check "it joins when ports are free" eventually all_follow
stop_ensemble
finish
