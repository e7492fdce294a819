#!/bin/bash
# A mount with fresh reads asks all members before it gives up, although its command line names only one. It serves
# older data only if no member has a leader, and then its log, its status and its metrics say so.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"

KEYS=$WORK/keys exact=$WORK/exact plain=$WORK/plain host=pactm$$ WRITES=0
network_down() { ip link del "$host" && ip netns del "$host"; } 2>/dev/null
trap 'network_down; cleanup' EXIT

address_of() { tr , '\n' <<<"$SERVERS" | grep ":${CLIENT_PORTS[$1]}\$"; }
mount_of_one() { mount_at "$2" "$(address_of "$1")" -o "session_timeout=300s,op_timeout=60s,$3"; } # REPLICA MNT OPTIONS
write_at() { SERVERS=$(address_of "$1") ctl set /team/config "version-$((++WRITES))" >/dev/null || fail "no write at $1"; }
is_fresh() { [[ $(<"$1/team/config") == "version-$WRITES" ]]; }
times_out() { [[ $("$PACT_TESTS/op" open "$1/team/config") == ETIMEDOUT ]]; }
status_says() { grep -qx "$2" "$1/.pact/session"; }
metrics_say() { grep -qx "pactfs_mount_$2" "$1/.pact/metrics"; }
was_never_stale() { status_says "$1" 'stale_reads 0' && ! grep 'opens are stale' "$1.log"; }
choose_roles() {
    eventually all_follow || fail "a replica does not follow"
    LEADER=$(leader) || fail "nobody leads"
    FOLLOWER=$((LEADER % 3 + 1)) THIRD=$(((LEADER + 1) % 3 + 1))
}
hang() { freeze "${REPLICA_PIDS[$1]}"; }
resume() { kill -CONT "${REPLICA_PIDS[$1]}"; }
begin() { # PACTD-OPTION...
    start_ensemble 3 "$@"
    ctl create -p /team/config "version-$WRITES" >/dev/null || fail "nothing is created"
    choose_roles
}

"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
begin --silence 1000
ctl grant --key-out "$WORK/team.key" team /team r >/dev/null || fail "no grant"
eventually same_digests || fail "a replica lags behind"

echo "# the only named replica hangs"
mount_of_one $FOLLOWER "$mnt" "consistency=open,key=$WORK/team.key"
mount_of_one $FOLLOWER "$exact" consistency=linearizable
is_fresh "$mnt" || fail "the file cannot be read"
hang $FOLLOWER
write_at "$LEADER"
check "an open with a granted key finds a member that has a leader" is_fresh "$mnt"
check "so does a linearizable open" is_fresh "$exact"
if needs resent_calls; then
    kill -9 "$(worker_of "$(mount_pid "$mnt")")"
    write_at "$LEADER"
    check "the next worker knows the members too" is_fresh "$mnt"
fi
check "nothing stale was served" was_never_stale "$mnt"
resume $FOLLOWER
stop_mount "$exact"

echo "# a key is revoked"
ctl revoke team >/dev/null || fail "no revocation"
check "an open fails, and does not read what the mount has" times_out "$mnt"
stop_mount "$mnt"

echo "# the leader is alive, but its answers do not come in time"
python3 "$(dirname "$0")/../support/slow_link.py" "${CLIENT_PORTS[LEADER]}" 50000 >"$WORK/port" &
link=$!
eventually test -s "$WORK/port" || fail "the slow link does not start"
mount_at "$mnt" "127.0.0.1:$(<"$WORK/port")" -o consistency=open,op_timeout=1s,session_timeout=300s
is_fresh "$mnt" || fail "the file cannot be read"
head -c 60000 /dev/urandom >"$WORK/much"
for i in {1..10}; do ctl create "/team/much-$i" - <"$WORK/much" >/dev/null || fail "nothing is created"; done
write_at "$LEADER"
is_never_old() { [[ $(cat "$1/team/config" 2>&1) =~ ^version-$WRITES$|timed\ out$ ]]; }
check "an open fails or is fresh" is_never_old "$mnt"
check "nothing stale was served" was_never_stale "$mnt"
kill_hard $link
stop_mount "$mnt"

echo "# the only named replica leads, and hangs"
choose_roles
mount_of_one "$LEADER" "$mnt" consistency=open
is_fresh "$mnt" || fail "the file cannot be read"
hang "$LEADER"
eventually leader_now || fail "nobody is elected"
write_at "$(leader)"
check "an open finds the new leader" is_fresh "$mnt"
resume "$LEADER"
stop_mount "$mnt"

echo "# no member has a leader"
choose_roles
mount_of_one $FOLLOWER "$mnt" consistency=open
mount_of_one $FOLLOWER "$plain" ro
is_fresh "$mnt" || fail "the file cannot be read"
check "a mount that has a leader is not stale" status_says "$mnt" 'stale 0'
kill_replica "$LEADER"
kill_replica $THIRD
check "an open reads what the mount has" is_fresh "$mnt"
check "the log says so" grep -q 'opens are stale' "$mnt.log"
check "the status says so" status_says "$mnt" 'stale 1'
check "the status counts the open" status_says "$mnt" 'stale_reads 1'
check "the metrics say so" metrics_say "$mnt" 'stale 1'
check "the metrics count the open" metrics_say "$mnt" 'stale_reads_total 1'
check "a read-only mount without the option logs the outage" eventually grep -q 'reads may be stale' "$plain.log"
check "its status says so too" status_says "$plain" 'stale 1'
stop_mount "$plain"
kill_replica $FOLLOWER
check "an open reads what the mount has when nobody answers" is_fresh "$mnt"
check "the outage is logged once" test "$(grep -c 'opens are stale' "$mnt.log")" = 1
start_replica "$LEADER" --silence 1000
start_replica $THIRD --silence 1000
check "the mount recovers without its named replica" eventually status_says "$mnt" 'stale 0'
check "the log counts the stale reads" eventually grep -q 'fresh again, after 2 stale reads' "$mnt.log"
write_at "$LEADER"
check "opens are fresh again" is_fresh "$mnt"
start_replica $FOLLOWER --silence 1000
stop_mount "$mnt"

echo "# the members change while the named replica hangs"
choose_roles
mount_of_one $FOLLOWER "$mnt" consistency=open
is_fresh "$mnt" || fail "the file cannot be read"
worker=$(worker_of "$(mount_pid "$mnt")")
freeze "$worker"
start_newcomer() { start_replica "$1" --silence 1000; }
add 4
add 5
hang $FOLLOWER
kill -CONT "$worker"
write_at 4
check "an open finds a member that has a leader" is_fresh "$mnt"
hang "$(replica_of "$mnt")"
eventually leader_now || fail "nobody is elected"
write_at "$(leader)"
check "it finds another when that member hangs too" is_fresh "$mnt"
for i in {1..5}; do resume "$i"; done
stop_mount "$mnt"
stop_ensemble

echo "# the leader hangs, and its followers still count on it"
rm -r "$WORK"/data-*
begin --silence 2800
mount_at "$mnt" "$SERVERS" -o consistency=open,op_timeout=60s,session_timeout=300s
is_fresh "$mnt" || fail "the file cannot be read"
hang "$LEADER"
check "an open succeeds" is_fresh "$mnt"
timed check "it has waited for the next leader" was_never_stale "$mnt"
resume "$LEADER"
stop_mount "$mnt"
stop_ensemble

echo "# the only named replica answers the mount, but is cut off from the other members"
rm -r "$WORK"/data-*
inside() { nsenter --net="/run/netns/$host" "$@"; }
others_lead() { leads 1 || leads 2; }
ip netns add "$host" || fail "a network namespace cannot be made"
ip link add "$host" type veth peer name eth0 netns "$host"
ip address add 10.77.83.1/24 dev "$host" && ip link set "$host" up
inside ip address add 10.77.83.2/24 dev eth0 && inside ip link set eth0 up && inside ip link set lo up
NETNS[3]=$host ENSEMBLE=''
for i in 1 2 3; do
    place
    CLIENT_PORTS[i]=${PLACE##*:}
    ENSEMBLE+=${ENSEMBLE:+,}$i=10.77.83.$((i / 3 + 1)):${PLACE#*:}
done
list_servers
for i in 1 2 3; do start_replica $i --silence 1000; done
eventually all_follow || fail "a replica does not follow"
ctl create -p /team/config "version-$WRITES" >/dev/null || fail "nothing is created"
mount_of_one 3 "$mnt" consistency=open
is_fresh "$mnt" || fail "the file cannot be read"
if inside ip rule add priority 1 ipproto tcp sport "${CLIENT_PORTS[3]}" lookup main; then
    inside ip rule add priority 2 iif lo blackhole
    eventually others_lead || fail "nobody is elected"
    write_at 1
    check "an open finds a member that has a leader" is_fresh "$mnt"
    check "nothing stale was served" was_never_stale "$mnt"
else
    leave_out "the kernel has no routing rules"
fi
stop_mount "$mnt"
stop_ensemble
finish
