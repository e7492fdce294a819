#!/bin/bash
# Programs whose processes share files, and programs that read a file while two hosts rewrite it. Each row judges the
# data that the programs leave or get.
# Label: reloading delays
# shellcheck source=tests/legacy/lib.sh
. "$(dirname "$0")/lib.sh"
expect_outages # On a busy machine, the databases' load can cause an election.
start_hosts
chmod 755 "$WORK"
program() {
    local WITHIN
    PWD=/ enter_host b
    ON_B=${WITHIN[*]} /usr/bin/python3 -B "$LEGACY/sharing.py" "$@"
}

postgres_bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
as_nobody=(setpriv --reuid nobody --regid nogroup --clear-groups env -C / "PGHOST=$WORK/pg" PGDATABASE=postgres "PATH=$postgres_bin:$PATH")
sql() { "${as_nobody[@]}" psql -XqAt -v ON_ERROR_STOP=1 -c "$1"; }
has_history() { test "$(sql 'select count(*) from pgbench_history')" -ge "$1"; }
# Each transaction of pgbench adds one amount to an account, a teller and a branch, and records the amount.
with_postgres() {
    local server sums before
    install -d -o nobody "$WORK/pg" "$A/tables" && "${as_nobody[@]}" initdb -N -D "$WORK/pg/data" >/dev/null || return 1
    start postgres "${as_nobody[@]}" postgres -D "$WORK/pg/data" -k "$WORK/pg" -c listen_addresses= -c shared_buffers=512kB
    server=$STARTED
    eventually sql 'select 1' && sql "create tablespace mount location '$A/tables'" &&
        "${as_nobody[@]}" pgbench -iq --tablespace=mount --index-tablespace=mount || return 1
    start pgbench "${as_nobody[@]}" pgbench -n -c 4 -T 600
    eventually has_history 300 || return 1
    kill -KILL "$(sql "select min(pid) from pg_stat_activity where application_name = 'pgbench'")"
    eventually says postgres 'redo done' && eventually has_history 300 || return 1
    before=$(sql 'select count(*) from pgbench_history')
    "${as_nobody[@]}" pgbench -n -c 4 -t 75 && has_history $((before + 300)) || return 1
    sums=$(sql 'select sum(abalance) from pgbench_accounts union select sum(tbalance) from pgbench_tellers union
                select sum(bbalance) from pgbench_branches union select sum(delta) from pgbench_history')
    kill -INT "$server" && wait "$server"
    echo "the different sums are: $sums"
    [[ $sums =~ ^-?[0-9]+$ ]]
}
row PostgreSQL "pgbench with a small cache, and one backend killed: all sums agree" with_postgres

for signal in SIGTERM SIGKILL; do
    row_needs shared_mappings LevelDB "$signal after the first start and after later ones: all records stay" \
        program leveldb "$A/$signal" "$B/$signal" "$signal"
done
for mode in delete truncate persist memory off; do
    row sqlite3 "journal_mode=$mode: four processes on two hosts count" program sqlite "$mode" {"$A","$B"}/"$mode.db"
done
row_needs shared_mappings sqlite3 "journal_mode=wal: four processes on one host count" program sqlite wal "$A/wal.db" "$A/wal.db"
row_needs shared_mappings sqlite3 "journal_mode=wal: four processes on two hosts count, in turns" program sqlite wal {"$A","$B"}/turns.db

# The command prints each reading of the file as a line of JSON.
reads_whole() { program readings "$A/config" "$B/config" "$@"; }
# shellcheck disable=SC2016  # PHP expands it.
row PHP "file_get_contents of a file that two hosts rewrite" \
    reads_whole php -r 'for (;;) echo json_encode(file_get_contents($argv[1])), "\n";' "$A/config"
row PyYAML "safe_load of such a file" reads_whole /usr/bin/python3 -uc 'import json, sys, yaml
while True:
    with open(sys.argv[1], "rb") as file:
        print(json.dumps("".join(f"- {item}\n" for item in yaml.safe_load(file))))' "$A/config"
row_if /usr/bin/node Node "readFileSync of such a file" reads_whole node -e \
    'for (;;) fs.writeSync(1, JSON.stringify(fs.readFileSync(process.argv[1], "utf8")) + "\n")' "$A/config"
with_nginx() {
    local port
    port=$(free_ports 1)
    echo "user root; daemon off; pid $WORK/nginx.pid; error_log stderr; events { }
          http { access_log off; server { listen 127.0.0.1:$port; root $A; } }" >"$WORK/nginx.conf"
    start nginx nginx -c "$WORK/nginx.conf" -p "$WORK"
    eventually curl -sf --noproxy '*' "http://127.0.0.1:$port/config" || return 1
    reads_whole /usr/bin/python3 -uc 'import http.client, json, sys
server = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]))
while True:
    server.request("GET", "/config")
    print(json.dumps(server.getresponse().read().decode()))' "$port" || ! cat "$WORK/nginx.out"
}
row nginx "serves such a file" with_nginx

finish_rows
