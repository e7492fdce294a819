#!/bin/bash
# Checks the table in docs/reference/outages.md. SQLite, Redis, two log writers, nginx with service-discovery and a queue's worker
# run through gaps of 3, 6 and 30 seconds without a majority, a rolling restart and a reload. Each gets work during each event.
# A busy machine prolongs a gap, so the timeouts have their defaults only with PACT_SOAK, and are otherwise twice as long.
# Label: delays
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/../recipes/recipes.common"
installed sqlite3 redis-server redis-cli nginx curl || skip
cd "$WORK" || exit 1
for mount in "${mounts[@]}"; do stop_mount "$mount"; done
stop_pactd
start_ensemble 3
timeout_s=$(limit 10 20)
for mount in "$a" "$b"; do start_mount "$mount" -o "session_timeout=$timeout_s,op_timeout=$timeout_s"; done
mkdir "$a"/{sqlite,always,everysec,logs}

# --- the programs. Each has its own process group, as a service has, because a fence covers a whole group. ---

declare -A pids
start() { # NAME COMMAND...: the command reads what `tell` sends, and prints to NAME.out and NAME.err
    mkfifo "$1.in"
    setsid "${@:2}" <>"$1.in" >>"$1.out" 2>>"$1.err" &
    pids[$1]=$!
    eventually test -e "$1.err"
}
tell() { echo "$2" 1<>"$1.in"; } # NAME LINE
runs() { not has_exited "${pids[$1]}"; }

databases=()
prepare_database() { setsid -w sqlite3 "$a/sqlite/$1" 'create table t(x)' || fail "no database"; }
connect() { start "$1" sqlite3 "$a/sqlite/$1" && databases+=("$1"); }
prepare_database db
connect db

for policy in always everysec; do
    start "redis-$policy" redis-server --port 0 --unixsocket "$WORK/$policy.socket" --dir "$a/$policy" --save '' \
        --appendonly yes --appendfsync $policy
    eventually redis-cli -e -s $policy.socket set ready 1 || fail "Redis does not start"
    start $policy redis-cli -s $policy.socket
done

start tee tee -a "$a/logs/tee"
start logger sh -c 'while read -r line; do echo "$line" >&3; echo "$line"; done 3>>"$0"' "$a/logs/logger"

cat >nginx.conf <<END
daemon off; user root; error_log stderr; pid $WORK/nginx.pid; events {}
http {
    access_log off;
    upstream web { include found.conf; }
    server { listen unix:$WORK/proxy.socket; location / { proxy_pass http://web; } }
    server { listen unix:$WORK/service.socket; return 200; }
}
END
start service "$recipes/service-registry" "$a/web" run --check 'sleep 1' one "unix:$WORK/service.socket" sleep 1000
eventually test -s "$b/web/one" || fail "the service is not registered"
start discovery "$recipes/service-discovery" "$b/web" found.conf sh -c 'test ! -s nginx.pid || kill -HUP $(cat nginx.pid)'
eventually grep -q service.socket found.conf || fail "the service is not found"
start nginx nginx -e stderr -c "$WORK/nginx.conf"
curl=(curl -s --noproxy '*' --unix-socket proxy.socket)
eventually "${curl[@]}" -f http://localhost/ || fail "nginx does not answer"
start visitor sh -c 'while sleep 0.25; do "$@"; done' sh "${curl[@]}" -w '%{http_code}\n' -o /dev/null http://localhost/

job='read -r item; touch taken.$item; until [ -e finish.$item ]; do sleep 0.1; done; echo $item >>jobs'
start worker "$recipes/work-queue" "$a/queue" work sh -c "$job"

# --- a round of work ---

round=0
prepare_round() {
    round=$((round + 1))
    echo $round | "$recipes/work-queue" "$b/queue" put || fail "no item is put"
    eventually test -e taken.$round || fail "the worker takes no item: $(<worker.err)"
}

give_work() {
    local name
    for name in "${databases[@]}"; do tell "$name" "insert into t values($round);"$'\n'".print $round"; done
    for name in always everysec; do tell $name "set key-$round 1"$'\n'"echo $round"; done
    for name in tee logger; do tell $name $round; done
    touch finish.$round
}

await_answers() { for name; do eventually grep -qx $round "$name.out" || fail "$name does not answer"; done; }
is_silent() { not grep . "${@/%/.err}"; }
queue_is_empty() { [[ ! $(ls "$b/queue/items") ]]; }
redis_has_stored() { grep -q "key-$round" "$b/$1"/appendonlydir/*.aof; }
sqlite_has_stored() {
    local name
    await_answers "${databases[@]}"
    for name in "${databases[@]}"; do
        [[ $(sqlite3 "$b/sqlite/$name" 'select max(x) from t; pragma integrity_check') == "$round"$'\nok' ]] || return 1
    done
}
nginx_has_served() { [[ $(sort -u visitor.out) == 200 ]] && runs discovery && runs service; }
is_connected() { grep -qx 'state connected' "$a/.pact/session" && sync "$a" "$b"; }

check_unnoticed() { # EVENT
    local name
    eventually is_connected
    await_answers always everysec tee logger
    check "$1: SQLite has stored its rows" sqlite_has_stored
    for name in always everysec; do
        check "$1: Redis with appendfsync $name has stored its key" eventually redis_has_stored $name
    done
    for name in tee logger; do
        check "$1: $name has written each line once" eventually cmp "$b/logs/$name" $name.out
    done
    check "$1: none of them has reported an error" is_silent "${databases[@]}" always everysec tee logger
    check "$1: nginx has served each request" nginx_has_served
    eventually queue_is_empty
    check "$1: the worker has run each job once" diff jobs <(seq $round)
}

# The work comes when the mount has been without a leader for two seconds. A further connection to SQLite is opened then.
gap() { # SECONDS
    local timer
    prepare_database "db$1"
    prepare_round
    eventually all_follow
    kill_replica 1
    kill_replica 2
    sleep "$1" &
    timer=$!
    eventually grep -qx 'stale 1' "$a/.pact/session"
    connect "db$1"
    give_work
    wait $timer
    start_replica 1
    start_replica 2
}

for seconds in 3 6; do
    gap $seconds
    check_unnoticed "$seconds s"
done

for id in 1 2 3; do
    eventually all_follow
    prepare_round
    stop_replica $id
    give_work
    start_replica $id
    check_unnoticed "a restart of replica $id"
done

prepare_round
pactfs --reload "$a" &
reloads=($!)
pactfs --reload "$b" &
reloads+=($!)
give_work
check "both mounts are reloaded" wait_all "${reloads[@]}"
check_unnoticed "a reload"

entry=$(stat -c %i "$b/web/one")
gap 30
eventually is_connected
await_answers "${databases[@]}" everysec tee logger
for name in "${databases[@]}"; do check "30 s: SQLite's statement on $name has failed" grep 'disk I/O error' "$name.err"; done
check "30 s: Redis with appendfsync always has exited" eventually not runs redis-always
check "30 s: Redis with appendfsync everysec stores its key late" eventually redis_has_stored everysec
check "30 s: and takes writes again" eventually redis-cli -e -s everysec.socket set ready 2
check "30 s: tee has given its file up" grep 'Read-only file system' tee.err
check "30 s: the worker has ended" eventually not runs worker
start successor "$recipes/work-queue" "$a/queue" work sh -c "$job"
eventually queue_is_empty
check "30 s: the next worker runs its job again" test "$(grep -cx $round jobs)" = 2
lost=$round
prepare_round
give_work
check "30 s: each connection to SQLite writes again" sqlite_has_stored
await_answers logger
sync "$b"
check "30 s: the log lacks only the refused line" diff "$b/logs/logger" <(seq $round | grep -vx $lost)
is_registered_anew() { [[ -s $b/web/one && $(stat -c %i "$b/web/one") != "$entry" ]]; }
check "30 s: the service is registered again" eventually is_registered_anew
check "30 s: nginx has served each request" nginx_has_served
finish
