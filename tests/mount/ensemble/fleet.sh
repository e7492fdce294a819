#!/bin/bash
# One replica serves more than 1,024 mounts of one key. With PACT_SOAK, half of them come from a replica that dies.
# Label: costly alone
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
mounts=$(limit 3000 1100)
[[ ! ${PACT_SANITIZED:-} ]] || mounts=100 # The sanitizers make each client large and slow.
(($(ulimit -Hn) >= 16384)) || skip "fewer than 16,384 open files are allowed"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3

known=$(limit "${SERVERS%,*}" "127.0.0.1:${CLIENT_PORTS[2]}")
coproc FLEET {
    exec "$PACT_TESTS/bench/bench_fleet" "$known" "$KEYS/mount.key" "$mounts" 120000 2>"$WORK/fleet.log"
}
fleet=$! answers=${FLEET[0]} commands=${FLEET[1]}
ask() { echo "$1" >&"$commands" && read -r REPLY <&"$answers"; }
serves_all() { [[ $(status_of "$1") =~ \"mounts\":([0-9]+) ]] && ((BASH_REMATCH[1] >= mounts)); }

read -r <&"$answers" || fail "the mounts do not connect"
check "a change reaches $mounts mounts" ask change
kill_replica 1
check "a change reaches them after a replica's death" ask change
check "one replica serves them all" eventually serves_all 2
ask lost
check "no session is lost" test "$REPLY" = 0
exec {commands}>&-
ended "$fleet" bench_fleet
stop_ensemble
finish
