#!/bin/bash
# The members of an ensemble change while programs write: each of three replicas is replaced by one at another address,
# three become five and three again, the leader itself is removed, an observer is given a vote. A mount that was given
# only the first three addresses keeps working. No acknowledged write is lost or applied twice, and no write takes a
# second.
# Label: default fast timed essential sample
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

zookeeper=$(free_ports 9)
start_newcomer() { start_replica "$1" --zookeeper $((zookeeper + $1)); }

start_ensemble 3
start_mount "$mnt"
begin_writing

for i in 1 2 3; do replace $i; done
check "the mount has followed" grep -q "^replica [123]$" "$mnt/.pact/ensemble"

add 4
begin a
is "a client of ZooKeeper connects" new a connect $((zookeeper + 4))
check "it reads who they are" grep -q "server.4=$PLACE:participant" <<<"$(zk a get /zookeeper/config watch)"
add 5
is "it is told that they change" "changed /zookeeper/config" a event
check "all five follow or lead" eventually all_follow
remove "$(leader)"
remove "$(leader)"
check "three are left" test "$(tr -cd , <<<"$ENSEMBLE" | wc -c)" == 2

add 6 --observer
observes() { [[ $(role "$1") == observer ]]; }
check "it has no vote" eventually observes 6 # The new member may apply that entry later than the others.
says_observer() { { echo "$1" >&3 && grep -E '^(Mode:|zk_server_state).observer' <&3; } 3<>"/dev/tcp/127.0.0.1/$((zookeeper + 6))"; }
for word in srvr mntr; do check "$word calls it an observer" says_observer $word; done
mkdir "$WORK/near" && start_mount_on 6 "$WORK/near" && echo far >"$WORK/near/note"
check "it serves mounts" grep -q far "$WORK/near/note"
stop_mount "$WORK/near"
check "it gets a vote" ctl member add "6=$PLACE"
check "which it uses" eventually all_follow

judge

# --- what cannot be ---

refused() { # STATUS TEXT WORD...
    local status=$1 text=$2
    shift 2
    ctl member "$@" >"$WORK/refusal" 2>&1
    (($? == status)) && grep -q "$text" "$WORK/refusal"
}
check "an id is there once" refused 1 "there is a member with this id" add "6=127.0.0.1:1:2"
check "nobody removes a stranger" refused 1 "no member with this id" remove 99
check "ports are needed" refused 2 "not ID=HOST:PEERPORT:CLIENTPORT" replace 6=127.0.0.1:1
check "a verb is needed" refused 2 "add, remove, replace or set" promote 6

# --- all of them stop, and start as their scripts say, each with the members of its first day ---

stop_mount "$mnt"
members=("${!REPLICA_PIDS[@]}")
stop_ensemble
for i in "${members[@]}"; do ENSEMBLE=${FIRST[$i]} start_replica "$i"; done
check "the ensemble starts again" eventually all_follow
check "with the same state" eventually same_digests

# --- a replica without a leader tries the addresses of its first day, and does not call them members ---

stop_ensemble
place
ENSEMBLE=$(tr , '\n' <<<"${FIRST[6]}" | tail -n 2 | paste -sd,),7=$PLACE start_replica 6
eventually status_of 6 || fail "replica 6 does not start"
check "it tries a former member" timeout 60 python3 -c \
    'import socket, sys; socket.create_server(("127.0.0.1", int(sys.argv[1]))).accept()' "$(cut -d: -f2 <<<"$PLACE")"
shown=$(status_of 6 | grep -o '{"id":[0-9]*' | tr -dc '0-9\n' | paste -sd' ')
check "its status has only the members: $shown" test "$shown" == "${members[*]}"
stop_ensemble
finish
