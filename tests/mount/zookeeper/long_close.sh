#!/bin/bash
# A session with too many ephemerals for one entry ends in several. Its close is answered when all are gone, and a
# change of leader neither revives the session nor leaves any of them.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"
one_client_is_left() { [[ $(ctl sessions | grep -c "zk 127") == 1 ]]; }

base=$(free_ports 9) ENSEMBLE='' SERVERS=''
for i in 1 2 3; do
    CLIENT_PORTS[i]=$((base + 2 * i - 1))
    ENSEMBLE+=${ENSEMBLE:+,}$i=127.0.0.1:$((base + 2 * i - 2)):${CLIENT_PORTS[i]}
    SERVERS+=${SERVERS:+,}127.0.0.1:${CLIENT_PORTS[i]}
done
for i in 1 2 3; do
    start_replica $i --zookeeper $((base + 5 + i)) --silence 1000
done
eventually all_follow || fail "the ensemble does not form"
ctl sync >/dev/null
first=$(leader)
timeout 120 python3 -B "$(dirname "$0")/long_close.py" $((base + 6 + first % 3)) "${REPLICA_PIDS[first]}" >"$WORK/seen"
kill_replica "$first" 2>/dev/null
check "the clients see each session end as a whole" diff "$WORK/seen" - <<'END'
before the close: 8000
when it is answered: 0
the session, after the leader died: expired
the next leader deleted the rest
END
check "both sessions are gone, and the observer's is left" eventually one_client_is_left
check "the replicas agree" eventually same_digests
stop_ensemble
finish
