#!/bin/bash
# Each port of a replica that listens at [::] accepts IPv4 too, whatever net.ipv6.bindv6only says, and also on a kernel without IPv6.
[[ ${ANY_ADDRESS_INSIDE:-} ]] || ANY_ADDRESS_INSIDE=1 exec unshare --net bash "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

accepts() { : <>"/dev/tcp/$1/$2"; }

# Runs a program as on a kernel that was booted with ipv6.disable=1.
without_ipv6() {
    exec python3 - "$@" <<'END'
import ctypes, errno, os, socket, sys
ALLOW, ERRNO, EQUALS = 0x7fff0000, 0x50000, 4
class Comparison(ctypes.Structure):
    _fields_ = [('argument', ctypes.c_uint), ('operator', ctypes.c_int), ('values', ctypes.c_uint64 * 2)]
seccomp = ctypes.CDLL('libseccomp.so.2')
seccomp.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(seccomp.seccomp_init(ALLOW))
is_ipv6 = Comparison(0, EQUALS, (socket.AF_INET6, 0))
seccomp.seccomp_rule_add_array(rules, ERRNO | errno.EAFNOSUPPORT, seccomp.seccomp_syscall_resolve_name(b'socket'), 1, ctypes.byref(is_ipv6))
if seccomp.seccomp_load(rules) != 0:
    sys.exit(77)
os.execvp(sys.argv[1], sys.argv[1:])
END
}

ip link set lo up
ip -6 address show lo | grep -q ::1 || skip "there is no IPv6"
"$PACT_BIN/pactctl" keygen "$WORK/keys" >/dev/null || fail "keygen"
zookeeper=$(free_ports 2) http=$((zookeeper + 1))
for only in 0 1; do
    echo $only >/proc/sys/net/ipv6/bindv6only || skip "net.ipv6.bindv6only cannot be set"
    start_pactd --key "$WORK/keys/replica.key" --listen :: --zookeeper "[::]:$zookeeper" --zookeeper-plain --http "[::]:$http"
    for port in "$PORT" "$zookeeper" "$http"; do
        for host in ::1 127.0.0.1; do
            check "port $port accepts $host with bindv6only=$only" eventually accepts $host "$port"
        done
    done
    stop_pactd
done

if (without_ipv6 true); then
    without_ipv6 "$PACT_BIN/pactd" --id 1 --data "$WORK/ipv4" --ensemble 1=127.0.0.1:7281:7181 --key "$WORK/keys/replica.key" \
        --listen :: --zookeeper '[::]:2181' --zookeeper-plain --http '[::]:7381' &>"$WORK/ipv4.log" &
    PACTD_PID=$!
    for port in 7181 7281 2181 7381; do check "without IPv6, port $port accepts IPv4" eventually accepts 127.0.0.1 $port; done
    check "that replica has no socket of IPv6" not accepts ::1 7181
    stop_pactd
else
    leave_out "no seccomp filter can be loaded"
fi
finish
