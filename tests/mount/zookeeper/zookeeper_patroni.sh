#!/bin/bash
# Unmodified Patroni manages two PostgreSQL servers through three replicas. A mount shows which server leads, and an
# election among the replicas does not disturb the servers. When the leading server is killed, the other takes over and
# has all data.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
programs=/usr/lib/postgresql/15/bin mnt=$WORK/mnt
for program in $programs/postgres patroni; do command -v "$program" >/dev/null || skip "there is no $program"; done
ports=$(free_ports 4)
declare -a patronis=()

start_patroni() { # I
    cat >"$WORK/servers/$1.yml" <<END
scope: batman
name: server$1
$(manual_settings hosts:)
restapi: {listen: '127.0.0.1:$((ports + $1 + 1))', connect_address: '127.0.0.1:$((ports + $1 + 1))'}
bootstrap:
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 8}
  pg_hba: [host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
postgresql:
  listen: 127.0.0.1:$((ports + $1 - 1))
  connect_address: 127.0.0.1:$((ports + $1 - 1))
  data_dir: $WORK/servers/$1
  bin_dir: $programs
  pgpass: $WORK/servers/$1.pgpass
  parameters: {unix_socket_directories: ''}
  authentication: {superuser: {username: postgres}, replication: {username: replicator, password: secret}}
END
    (cd / && exec setpriv --reuid postgres --regid postgres --init-groups patroni "$WORK/servers/$1.yml") >"$WORK/patroni-$1.log" 2>&1 &
    patronis[$1]=$!
}

# Patroni starts PostgreSQL in a session of its own, where the end of the test would not find it.
kill_server() { # I
    [[ ! ${patronis[$1]:-} ]] || kill_hard "${patronis[$1]}"
    unset "patronis[$1]"
    [[ ! -e $WORK/servers/$1/postmaster.pid ]] || kill -QUIT "$(head -n 1 "$WORK/servers/$1/postmaster.pid")"
    eventually test ! -e "$WORK/servers/$1/postmaster.pid"
}
trap 'kill_server 1; kill_server 2; cleanup' EXIT

sql() { "$programs/psql" -h 127.0.0.1 -p $((ports + $1 - 1)) -U postgres -qAtc "$2"; }
has_rows() { [[ $(sql "$1" 'select count(*) from t') == "$2" ]]; }
mount_shows() { [[ $(<"$mnt/service/batman/leader") == "server$1" ]]; }
patronictl_shows() { patronictl -c "$WORK/servers/2.yml" list -f tsv | grep -P "\tserver$1\t.*\tLeader\trunning"; }

start_served
start_mount "$mnt"
chmod 755 "$WORK"
install -d -o postgres "$WORK/servers"
start_patroni 1
check "the mount shows that the first server leads" eventually mount_shows 1
check "it takes a row" eventually sql 1 'create table t as select 1 as n'
start_patroni 2
check "the second server follows it" eventually has_rows 2 1

leader_dies
check "after an election of the replicas it takes another" sql 1 'insert into t values (2)'
check "which the second server gets" eventually has_rows 2 2
check "patronictl shows the same leader as before" patronictl_shows 1

kill_server 1
check "that server is killed: the mount shows that the other leads" eventually mount_shows 2
check "so does patronictl" eventually patronictl_shows 2
check "it takes a row" eventually sql 2 'insert into t values (3)'
check "and has all three" has_rows 2 3
kill_server 2
stop_mount "$mnt"
stop_ensemble
finish
