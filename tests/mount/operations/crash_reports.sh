#!/bin/bash
# A replica names the ZooKeeper client or the snapshot in which it crashes, and the entry in which it hangs. So does backup --data.
# The bugs are those of buggy/bugs.c. The checks that begin with "ordinary" show that sound work gets no such report.
# Label: unsanitized
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
installed jq || skip
cd "$WORK" || exit 1
ulimit -c 0
SOUND=$PACT_BIN BUGGY=$PACT_TESTS/buggy
SEE='see "All replicas fail alike" in pactfs-operations\(7\)'
HANGING_MS=600 # An entry counts as hanging after 500 ms, which no event shows.
zk_port=$(free_ports 1)

start() { start_pactd --zookeeper "$zk_port" --snapshot-every 100 && eventually ctl health; }
start_anew() { rm -rf "$DATA" && start; }
launch() { "$BUGGY/pactd" --id 1 --data "$DATA" --ensemble "1=127.0.0.1:0:$PORT" 2>pactd.log & PACTD_PID=$!; }
await_end() { eventually has_exited "$PACTD_PID" && wait "$PACTD_PID"; } 2>/dev/null
write_much() { for _ in {1..10}; do ctl set /busy x || return; done; }
has_snapshot_since() { write_much && (($(ctl -j status | jq .snapshot_zxid) >= $1)); }
await_snapshot() { ctl create /busy x >/dev/null && eventually has_snapshot_since "$(ctl -j stat /busy | jq .czxid)"; }
write_breaks() { [[ $(zk "$1" set_many "/$1" 100) == broken* ]]; }
blames_nothing() { ! grep -E 'has crashed|told to stop' "$@"; }
reports_only() { # CHECK PATTERN
    await_end
    check "$1" grep -E "error the replica has crashed in $2\\. .*$SEE" pactd.log
    check "  and nothing else" test "$(grep -c 'has crashed' pactd.log)" = 1
}
abort_is_unexplained() {
    ctl health >/dev/null # The replica has finished its earlier work.
    kill -ABRT "$PACTD_PID"
    await_end
    check "ordinary: an abort $1 blames nothing" blames_nothing pactd.log
}
stop_is_quiet() {
    stop_pactd
    check "ordinary: a stop $1 names no entry" blames_nothing pactd.log
}

echo "# sound work"
begin a
start
zk a connect "$zk_port" >/dev/null
zk a create /read value >/dev/null
is "ordinary: a read is answered" value a get /read
is "ordinary: so is a read behind a write" value a create_and_get /written /read
abort_is_unexplained "after reads"
start
await_snapshot
abort_is_unexplained "after a snapshot"
start
abort_is_unexplained "after a start from a snapshot"
start
pause $HANGING_MS
stop_is_quiet "long after the last entry"
start
zk a connect "$zk_port" >/dev/null
zk a begin_creates /many 3000 >/dev/null
stop_is_quiet "amid writes"
PACTD_PID=''
DATA=$WORK/embedded start_embedded "$WORK/m"
echo x >m/file
stop_mount "$WORK/m"
check "ordinary: the end of an embedded replica names no entry" blames_nothing m.log

echo "# a ZooKeeper client's read"
PACT_BIN=$BUGGY
for read in 'get /deadly' 'create_and_get /written /deadly'; do
    start_anew
    begin "${read%% *}"
    zk "${read%% *}" connect "$zk_port" >/dev/null
    client=$(ss -Htn state established "dport = :$zk_port" | awk '{ print $3 }')
    # shellcheck disable=SC2086 # The words are the client's command.
    zk "${read%% *}" $read >/dev/null
    reports_only "$read names the client and the path" "a read of /deadly by the ZooKeeper client $client"
done
start
check "without that client, the replica serves its last write" ctl stat /written
stop_pactd

echo "# a snapshot"
for name in unwritable unreadable; do
    PACT_BIN=$SOUND start_anew
    ctl create /$name x >/dev/null
    await_snapshot
    kill_hard "$PACTD_PID"
    status_is 134 ctl backup --data "$DATA" none 2>/dev/null
    check "$name: backup --data names the snapshot" grep -E "crashed in a snapshot.*$SEE" out
    check "  and advises no --before" not grep -e --before out
    if [[ $name == unreadable ]]; then
        launch
        reports_only "$name: so does a replica that starts" 'a snapshot'
    fi
    start_anew
    begin $name
    zk $name connect "$zk_port" >/dev/null
    zk $name create /$name >/dev/null
    eventually write_breaks $name
    reports_only "$name: so does a replica that serves" 'a snapshot'
done

echo "# an entry that never ends"
signal_in_hang() { eventually grep -q 'planted: the entry hangs' "$1" && pause $HANGING_MS && kill "-$2" "$3"; } # LOG SIGNAL PID
HANG="warn the replica is told to stop, but has been in the entry at zxid (0x[0-9a-f]+) for [0-9]+ ms\\. .*$SEE"
start_anew
ctl create /kept x >/dev/null
"$PACT_BIN/pactctl" -s "$SERVERS" create /endless x &>/dev/null &
signal_in_hang pactd.log TERM "$PACTD_PID"
check "a replica that serves names an entry when it is stopped" eventually grep -qE "$HANG" pactd.log
zxid=$(grep -oP 'in the entry at zxid \K\w+' pactd.log)
kill_hard $! 2>/dev/null
kill_hard "$PACTD_PID"
: >pactd.log
launch
signal_in_hang pactd.log TERM "$PACTD_PID"
check "a replica that starts ends with 0" await_end
check "  and names that entry" grep -E "${HANG/(*+)/$zxid}" pactd.log
PACTD_PID=''
for signal in INT TERM HUP; do
    : >out
    env --default-signal "$BUGGY/pactctl" backup --data "$DATA" none 2>out &
    signal_in_hang out $signal $!
    wait $! 2>/dev/null
    check "SIG$signal ends backup --data" test "$(kill -l $?)" = $signal
    check "  which names that entry" grep -E "interrupted after [0-9]+ ms in the entry at zxid $zxid; .*--before $zxid " out
done
check "no file is left" not compgen -G 'none*'
status_is 0 ctl backup --data "$DATA" --before "$zxid" saved
check "that entry is the endless one" grep -F 'creates /endless;' out
finish
