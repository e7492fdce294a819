#!/bin/bash
# A replica serves its metrics, its health and its readiness over HTTP, and nothing else. The metrics follow the load.
# Label: default essential
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

http=$(free_ports 1)
get() { curl -sS -m 20 "http://127.0.0.1:$http$1"; }
status() { curl -sS -m 20 -o /dev/null -w '%{http_code}' "${@:2}" "http://127.0.0.1:$http$1"; }
metric() { get /metrics | awk -v name="$1" '$1 == name { print $2 }'; }

mkdir "$DATA"
mount -t tmpfs -o size=64m none "$DATA" || fail "a tmpfs cannot be mounted"
MOUNT_PIDS[$DATA]='' # It is unmounted at exit.
start_pactd --http "$http"
start_mount "$WORK/m"
check "the replica is ready" test "$(status /ready)" == 200
check "the replica is healthy" test "$(status /health)" == 200
before=$(metric pactfs_write_seconds_count) znodes=$(metric znode_count)
check "a directory is made" mkdir "$WORK/m/d"
check "the new znode is counted" test "$(metric znode_count)" == $((znodes + 1))
check "the write is counted" test "$(metric pactfs_write_seconds_count)" -gt "$before"
check "the mount is counted" test "$(metric pactfs_mounts)" == 1

field() { ctl --json status | grep -oP "\"$1\":\"\K[^\"]+" | head -1; }
check "the version is a label" test "$(metric "pactfs_build_info{version=\"$(field version)\"}")" == 1
check "the id and the cluster are labels" test "$(metric "pactfs_replica_info{id=\"1\",cluster_id=\"$(field cluster)\"}")" == 1
check "the size of the disk is that of the data directory" test "$(metric pactfs_disk_size_bytes)" == $((64 << 20))
free_is_right() { (($(metric pactfs_disk_free_bytes) == $(df -B1 --output=avail "$DATA" | tail -1))); }
head -c 5M /dev/zero >"$DATA/ballast"
check "the free space is what df shows" eventually free_is_right
memory_is_right() {
    local difference=$(($(metric pactfs_memory_used_bytes) / 1024 - $(awk '$1 == "RssAnon:" { print $2 }' "/proc/$PACTD_PID/status")))
    ((${difference#-} < 256))
}
check "the memory in use is what the kernel reports" eventually memory_is_right
check "every line is a comment or a sample" eval '! get /metrics |
    grep -vE "^(# (HELP|TYPE) [a-z_]+ .*|[a-z_]+(\{[a-z]+=\"[^\"]*\"(,[a-z_]+=\"[^\"]*\")*\})? [0-9.e+-]+)$"'
if installed promtool; then
    check "promtool accepts the metrics" eval '[[ ! $(get /metrics | promtool check metrics 2>&1 | grep -i "error\|pactfs_") ]]'
fi
check "the status page is served" grep -q '<h1>Replica 1</h1>' <(get /)

check "a query is ignored" test "$(status "/health?$(printf %05000d 0)")" == 200
exchange() { # PART...: sends the parts on one connection, and prints the statuses and the bodies
    local part
    for part; do printf %b "$part" >&3; done
    timeout 60 cat <&3 | sed -nE 's/^HTTP.1.1 ([0-9]+).*/\1/p; /^ok$/p' | xargs
} 3<>"/dev/tcp/127.0.0.1/$http"
check "HTTP/1.0 gets one answer" test "$(exchange 'GET /hea' 'lth HTTP/1.0\n' '\n')" == '200 ok'
check "pipelined requests are answered in order, and HEAD without a body" test '200 405 404 200 ok' == "$(exchange \
    'HEAD /health HTTP/1.1\r\n\r\nPUT / HTTP/1.1\r\nContent-Length: 3\r\n\r\nabcGET /x HTTP/1.1\r\n\r\n' \
    'GET /ready HTTP/1.1\r\nConnection: close\r\n\r\n')"
check "an offer of HTTP/2 is ignored" test "$(status /health --http2)" == 200
last='GET /health HTTP/1.0\r\n\r\n'
check "a request may follow an offer to upgrade" test '200 ok 200 ok' == "$(exchange \
    'GET /health HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n' "$last")"
check "headers may end without a CR, and a body keeps its length" test '405 200 ok' == "$(exchange \
    'PUT / HTTP/1.1\nHost: x\r' '\nContent-Length: 4\n\na\n\nb' "$last")"
check "a later version and a folded header are accepted" test '200 ok 200 ok' == "$(exchange \
    'GET /health HTTP/1.2\r\nA: b\r\n c\r\n\r\n' "$last")"
check "the status line has the usual phrase" grep -q '^HTTP/1.1 404 Not Found' <(curl -sSI -m 20 "http://127.0.0.1:$http/x")
headers() { printf 'GET /health HTTP/1.1\r\nA: %0*d' $(($1 - 25)) 0; } # BYTES: the last line has no end
check "each request may have 80 KiB of headers" test '200 ok 200 ok 200 ok' == "$(exchange \
    "$(headers 81916)\r\n\r\n" "$(headers 81916)\r\n\r\n" "$last")"
check "a body may be longer" test '405 200 ok' == "$(exchange \
    'PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n20000\r\n' "$(printf %0131072d 0)" '\r\n0\r\n\r\n' "$last")"

# The stopped replica gets the requests and their end together. Its own deadline would close the connection after 10 seconds.
check "a client that ends its half gets all answers, and then the end" python3 -c 'import os, signal, socket, sys
os.kill(int(sys.argv[2]), signal.SIGSTOP)
try:
    client = socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=8)
    client.sendall(b"GET /health HTTP/1.1\r\n\r\n" * 2)
    client.shutdown(socket.SHUT_WR)
finally:
    os.kill(int(sys.argv[2]), signal.SIGCONT)
assert client.makefile("rb").read().count(b"200 OK") == 2' "$http" "$PACTD_PID"

echo "# what is refused"
check "a malformed request gets 400" test "$(exchange 'GET / HTTP/x\r\n')" == 400
check "headers that do not end within 96 KiB get 431" test "$(exchange "$(headers 98304)")" == 431
check "an unknown method gets 405" test "$(status / -X FETCH)" == 405
check "an unknown path gets 404" test "$(status /etc/passwd)" == 404
check "OPTIONS, which HAProxy sends, is answered" test "$(status /ready -X OPTIONS --http1.0)" == 200
check "a POST gets 405" test "$(status / -d x)" == 405
check "the port survives a request that is not HTTP" eval '
    exec 3<>"/dev/tcp/127.0.0.1/$http" && head -c 100000 /dev/zero >&3; exec 3>&-; [[ $(status /health) == 200 ]]'
# shellcheck disable=SC2034  # the descriptors stay open until the subshell ends
many() {
    local i fd
    for ((i = 0; i < 200; i++)); do exec {fd}<>"/dev/tcp/127.0.0.1/$http"; done
    mkdir "$WORK/m/e"
}
check "200 silent connections delay no write" eval '(many)'
check "the port answers after they have closed" eventually eval '[[ $(status /health) == 200 ]]'
# It sends one byte a second, until the replica closes the connection.
trickle() {
    local i
    printf 'GET /health HTTP/1.1\r\nA: ' >&3
    for ((i = 0; i < 120; i++)); do
        read -rt 1 -u 3
        (($? > 128)) || return 0
        (printf a >&3)
    done
    return 1
} 3<>"/dev/tcp/127.0.0.1/$http"
check "a request that never ends loses its connection" trickle
check "a port in use is named" grep "127.0.0.1:$http: Address already in use" \
    <(timeout 60 "$PACT_BIN/pactd" --id 1 --data "$WORK/second" --ensemble "1=127.0.0.1:0:$(free_ports 1)" --http "$http" 2>&1)

# The replica is stopped while they close, so that it finds all of them closed in one turn of its loop.
accepted() { [[ $(ss -Htnp state established "sport = :$http" | grep -c "pid=$PACTD_PID,") == 64 ]]; }
# shellcheck disable=SC2034
fill_and_stop() {
    local i fd
    for ((i = 0; i < 64; i++)); do exec {fd}<>"/dev/tcp/127.0.0.1/$http"; done
    eventually accepted && freeze "$PACTD_PID"
}
check "64 connections take all the room" eval '(fill_and_stop)'
kill -CONT "$PACTD_PID"
check "when all of them end at once, the port answers again" test "$(status /health -m 60)" == 200

echo "# one member of three"
stop_mount "$WORK/m"
stop_pactd
base=$(free_ports 6)
ENSEMBLE=1=127.0.0.1:$base:$((base + 1)),2=127.0.0.1:$((base + 2)):$((base + 3)),3=127.0.0.1:$((base + 4)):$((base + 5))
start_replica 1 --http "$http"
check "a replica without a leader is healthy" eventually eval '[[ $(status /health) == 200 ]]'
check "a replica without a leader is not ready" test "$(status /ready) $(get /ready)" == '503 there is no leader'
check "an empty replica has no cluster" test "$(metric 'pactfs_replica_info{id="1",cluster_id=""}')" == 1
check "its page says so" grep -q 'no cluster yet' <(get /)

echo "# a member that comes and goes keeps its series"
reaches() { [[ $(metric 'pactfs_member_reachable{id="2"}') == "$1" ]]; }
check "the member is unreachable before its start" reaches 0
start_replica 2
start_replica 3
check "the member is reachable while it runs" eventually eval '[[ $(status /ready) == 200 ]] && reaches 1'
tolerates() { [[ $(metric pactfs_failure_tolerance) == "$1" ]]; }
check "one voter may fail" eventually tolerates 1
kill_replica 2
check "then no voter may fail" eventually tolerates 0
check "the member is unreachable after its death" eventually reaches 0
check "the released metric still has the role" eventually eval '[[ $(metric "pactfs_member_up{id=\"2\",role=\"unreachable\"}") == 0 ]]'
finish
