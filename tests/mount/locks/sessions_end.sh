#!/bin/bash
# pactctl sessions end frees a stuck lock, and keeps the contract of a lock.
# Label: essential reloading delays
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
installed jq python3 || skip

cd "$WORK" || exit 1
PATH=$PACT_BIN:$PATH KEYS=$WORK/keys
pactctl keygen "$KEYS" >/dev/null
export PACTFS_KEY=$KEYS/mount.key
start_ensemble 3
start_mount "$WORK/a" -o session_timeout=3s,lost=none
new_host b
mount_on b
mkdir a/team && sync b && mkfifo gate
ctl grant --key-out team.key team /team rw >/dev/null
team=(pactctl -s "$SERVERS" -k team.key)
holder_of() { "${@:2}" locks | awk -v path="$1" '$NF == path { print $(NF - 2); exit }' | grep .; }

echo "# a stopped holder on a mount"
setsid bash -c 'exec 9>a/job; flock 9; mkdir "a/{ephemeral}alive"; kill -STOP $$; echo old >a/result' 2>holder.out &
holder=$!
eventually has_stopped_thread $holder
session=$(holder_of /job ctl)
exits 1 "another principal" "${team[@]}" sessions end "$session"
check "the lock is still held" not on b flock -n b/job true
ctl sessions end "$session" &
status_is 0 ctl sessions end "$session"
check "a second command at once succeeds too" wait $!
check "the next holder starts" on b flock -n b/job sh -c 'echo new >b/result'
check "the ephemeral is gone" test ! -e b/alive
check "the host goes on with another session" eventually flock -n a/other true
kill -CONT $holder
check "the old holder cannot write" not wait $holder
gives "the new holder's write stays" new ctl get /result
check "the mount explains the fence" eventually grep -q 'has lost a lock' a.log
check "the audit log names the author" grep -qE "session-ended.*${session#0x}.*principal=mount.*command=pactctl" <(ctl log)
exits 1 "there is no session" ctl sessions end "$session"
for id in '' 0 12 '1 2' 12345678901234567; do exits 2 "hexadecimal" ctl sessions end "$id"; done

echo "# a job that ignores SIGTERM, with a granted key, while the leader dies"
"${team[@]}" lock -t 3s /team/job sh -c 'trap "" TERM; exec <>gate; echo $$ >pid; read -r _' 2>/dev/null &
holder=$!
eventually test -s pid
session=$(holder_of /team/job "${team[@]}")
# The next holder cannot see the old job's process. But a FIFO opens for writing without a wait only while it has a reader.
job_runs='dd if=/dev/null of=gate oflag=nonblock 2>/dev/null'
on b sh -c "$job_runs" || fail "the old job does not run"
on b pactctl -s "$SERVERS" lock /team/job sh -c "! $job_runs" &
next=$!
"${team[@]}" sessions end "$session" &
is_logged() { ctl log | grep "session-ended.*principal=team"; }
eventually is_logged
dead=$(leader)
kill_replica "$dead"
check "a principal ends its own session" wait $!
check "the next holder starts only after the old job has ended" wait $next
check "the old holder fails" not wait $holder

echo "# a ZooKeeper client"
python3 -c 'import kazoo' 2>/dev/null || { leave_out "the package python3-kazoo is not installed" && finish; }
start_replica "$dead" --zookeeper 2181 --zookeeper-plain
python3 "$(dirname "$0")/../zookeeper/lock_holder.py" 127.0.0.1:2181 4000 >client.out 2>/dev/null &
eventually grep -q holds client.out
status_is 0 ctl sessions end "$(printf %#x "$(ctl -j stat '/lock/*' | jq .ephemeralOwner)")"
check "the client has been told" grep -q doubts client.out
gives "its entry is gone" "" ctl ls /lock
kill $!

echo "# a ZooKeeper client with large writes in flight"
python3 -uc '
from kazoo.client import KazooClient
zk = KazooClient("127.0.0.1:2181", timeout=60)
zk.start(60)
zk.create("/state")
print(hex(zk.client_id[0]))
while True:
    zk.set("/state", bytes(600000))' >writer.out 2>/dev/null &
writer=$!
eventually test -s writer.out || fail "the client does not write"
pactctl -s "$SERVERS" sessions end "$(<writer.out)" &
PATIENCE=20 check "the client is disconnected long before its lease runs out" eventually has_exited $writer
check "its replica takes another client's large write" \
    pactctl -s "127.0.0.1:${CLIENT_PORTS[dead]}" create /large - < <(noise 8000)
finish
