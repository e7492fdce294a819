#!/bin/bash
# What a replica tells monitoring over HTTP: figures that follow what is done, health and readiness, and nothing else.
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

http=$(free_ports 1)
get() { curl -sS -m 20 "http://127.0.0.1:$http$1"; }
status() { curl -sS -m 20 -o /dev/null -w '%{http_code}' "${@:2}" "http://127.0.0.1:$http$1"; }
metric() { get /metrics | awk -v name="$1" '$1 == name { print $2 }'; }

start_pactd --http "$http"
start_mount "$WORK/m"
check "it is ready" test "$(status /ready)" == 200
check "and healthy" test "$(status /health)" == 200
before=$(metric pactfs_write_seconds_count) znodes=$(metric znode_count)
check "a directory is made" mkdir "$WORK/m/d"
check "one znode more" test "$(metric znode_count)" == $((znodes + 1))
check "one write more, at least" test "$(metric pactfs_write_seconds_count)" -gt "$before"
check "a mount" test "$(metric pactfs_mounts)" == 1
check "every line is a comment or a figure" eval '! get /metrics |
    grep -vE "^(# (HELP|TYPE) [a-z_]+ .*|[a-z_]+(\{[a-z]+=\"[^\"]*\"(,[a-z]+=\"[^\"]*\")*\})? [0-9.e+-]+)$"'
if command -v promtool >/dev/null; then
    check "Prometheus reads it" eval '[[ ! $(get /metrics | promtool check metrics 2>&1 | grep -i "error\|pactfs_") ]]'
fi
check "a page for people" eval 'get / | grep -q "<h1>Replica 1</h1>"'

echo "# what is refused"
check "another path" test "$(status /etc/passwd)" == 404
check "another method" test "$(status / -d x)" == 405
check "no HTTP at all, and it goes on" eval '
    exec 3<>"/dev/tcp/127.0.0.1/$http" && head -c 100000 /dev/zero >&3; exec 3>&-; [[ $(status /health) == 200 ]]'
# shellcheck disable=SC2034  # the descriptors stay open until the subshell ends
many() {
    local i fd
    for ((i = 0; i < 200; i++)); do exec {fd}<>"/dev/tcp/127.0.0.1/$http"; done
    mkdir "$WORK/m/e"
}
check "200 connections that say nothing hold up no write" eval '(many)'
check "and are forgotten" eventually eval '[[ $(status /health) == 200 ]]'

# The replica is stopped while they close, so that it finds all of them closed in one turn of its loop.
accepted() { [[ $(ss -Htnp state established "sport = :$http" | grep -c "pid=$PACTD_PID,") == 64 ]]; }
# shellcheck disable=SC2034
fill_and_stop() {
    local i fd
    for ((i = 0; i < 64; i++)); do exec {fd}<>"/dev/tcp/127.0.0.1/$http"; done
    eventually accepted && kill -STOP "$PACTD_PID"
}
check "64 connections take all the room" eval '(fill_and_stop)'
kill -CONT "$PACTD_PID"
timed check "when all of them end at once, the port answers before their timeout" test "$(status /health -m 5)" == 200

echo "# one member of three"
stop_mount "$WORK/m"
stop_pactd
base=$(free_ports 6)
ENSEMBLE=1=127.0.0.1:$base:$((base + 1)),2=127.0.0.1:$((base + 2)):$((base + 3)),3=127.0.0.1:$((base + 4)):$((base + 5))
start_replica 1 --http "$http"
check "it is healthy" eventually eval '[[ $(status /health) == 200 ]]'
check "and not ready, as there is no leader" test "$(status /ready) $(get /ready)" == '503 there is no leader'
finish
