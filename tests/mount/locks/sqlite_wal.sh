#!/bin/bash
# SQLite's write-ahead log belongs to one host at a time, also across a killed writer, a reload and a lost session.
# Label: reloading delays
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
program=(/usr/bin/python3 -B "$(realpath "$(dirname "$0")")/sqlite_wal.py")
cd "$WORK" || exit 1
start_pactd
boot_host a -o session_timeout=300s
boot_host b -o session_timeout=300s

last_line_is() { [[ $(tail -n 1 "$1") == "$2" ]]; } # FILE TEXT
shares() {                                          # OUTCOME HOST FILE BYTE...
    : >shared
    spawn "$2" "${program[@]}" share "$2/$3" "${@:4}" >shared
    eventually test -s shared && last_line_is shared "$1"
}
sees() { [[ $(on "$2" "${program[@]}" test "$2/$3" "$4") == "$1" ]]; } # TYPE HOST FILE BYTE
has_locks() { [[ $(on a grep -c "^$1 " a/.pact/locks) == "$2" ]]; }    # FILE COUNT

echo "# the two checks"
check "a reader's lock merges with the lock on byte 128" shares granted a x-shm 128 127
user=$PROGRAM_PID
check "its host sees a shared lock" sees shared a x-shm 128
check "another host sees an exclusive lock" sees exclusive b x-shm 128
check "  and is refused a shared lock" shares refused b x-shm 128
check "  which is given back while the file is open" eventually has_locks x-shm 1
check "another byte is shared" shares granted b x-shm 127
check "the first host can share byte 128" shares granted a x-shm 128
kill "$user" "$PROGRAM_PID"
check "the other host can when the first has left" eventually sees free b x-shm 128
check "another file is shared" shares granted a x-other 128
check "  by both hosts" shares granted b x-other 128
check "  as F_GETLK says" sees shared b x-other 128

echo "# SQLite"
needs shared_mappings || finish
sql() { on "$1" sync "$1" && printf '%s\n' "${@:3}" | on "$1" "${program[@]}" serve "$1/$2" | tail -n 1; } # HOST DATABASE STATEMENT...
create() { [[ $(sql "$1" "$2" 'pragma journal_mode=wal' 'create table t(n)' 'insert into t values (0)') == 'done' ]] || fail "$2 is not made"; }
counts() { [[ $(sql "$1" "$2" 'select n from t') == "$3" && $(sql "$1" "$2" 'pragma integrity_check') == ok ]]; } # HOST DATABASE NUMBER
# connect HOST DATABASE starts a connection that stays open, and `gives RESULT STATEMENT` uses the last one.
connect() {
    mkfifo "$2".{in,out}
    exec {to}<>"$2.in" {from}<>"$2.out"
    spawn "$1" "${program[@]}" serve "$1/$2" <"$2.in" >"$2.out" {to}>&-
}
gives() {
    local result
    echo "$2" >&"$to" && read -rt 120 result <&"$from" && echo "$result" && [[ $result == "$1" ]]
}
update='update t set n = n + 1'

create a idle && connect a idle
check "a connection stays open" gives 0 'select n from t'
sql b idle "$update" >idle.said & # This takes 10 s, in which the test goes on.
refused=$!

create a turns && on b sync b
workers=()
for host in a a a b b b; do
    on $host "${program[@]}" count $host/turns 10 &
    workers+=($!)
done
for worker in "${workers[@]}"; do ended "$worker" "a counter"; done
check "six processes on two hosts lose no update" counts b turns 60

wait $refused
check "a host that gets no turn gets an error" last_line_is idle.said 'locking protocol'
reasons=$(grep -c 'another host uses the write-ahead log of the SQLite database idle,' b.log)
check "  and each worker's log gives the reason once at most" test "$reasons" -ge 1 -a "$reasons" -le $((1 + $(grep -c 'a new worker' b.log)))

check "a writer commits" gives 'done' "$update"
check "its mount is reloaded" on a "$PACT_BIN/pactfs" --reload "$WORK/a"
check "the other host is still kept out" sees exclusive b idle-shm 128
check "the writer commits again" gives 'done' "$update"
for statement in 'begin immediate' "$update"; do gives 'done' "$statement" >/dev/null || fail "no transaction begins"; done
kill -KILL "$PROGRAM_PID"
check "after a kill within a transaction, the other host has all commits" counts b idle 2

boot_far_host c -o session_timeout=4s
create c lost && connect c lost
check "another writer commits" gives 'done' "$update"
cut_link c
eventually sees free b lost-shm 128
check "after its session, the other host writes" test "$(sql b lost "$update")" = 'done'
mend_link c
eventually is_in_state c connected
echo "$update" >&"$to"
check "a new process beside the old writer writes" test "$(sql c lost "$update")" = 'done'
check "the old writer fails" grep -qE 'locking protocol|disk I/O error' <(head -n 1 <&"$from")
check "  and each commit counts" counts b lost 3
finish
