#!/bin/bash
# Readers that lock: on a read-only mount, inside another reader's job, and as many threads of one process.
# Label: delays
# This test runs without reloads, because it measures one worker.
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/actors.common"
a=$WORK/a

start_pactd
boot_host a -o session_timeout=300s
on a sh -c 'echo 42 >"$0/file"' "$a"
boot_host b -o session_timeout=300s
boot_host r -o ro,session_timeout=300s
boot_host v -o ro,versions
actor writer b && actor reader r && actor versioned v
does writer 'take("file", os.O_RDWR)'

echo "# a read-only mount"
check "it grants a shared flock" gets reader OK 'take("file") or lock(fcntl.LOCK_SH)'
check "  which keeps a writer out" gets writer EAGAIN 'attempt()'
check "it refuses an exclusive one" gets reader EROFS 'lock()'
does reader 'unlock()'
does writer 'lock()'
begins reader 'lock(fcntl.LOCK_SH)'
does writer 'os.write(turn, b"43") and unlock()'
check "its reader waits for a writer" ends_with reader OK
check "  and reads the new content" gets reader "b'43'" 'os.pread(turn, 2, 0)'
check "it grants a shared lock of fcntl(2)" gets reader OK 'fcntl.lockf(turn, fcntl.LOCK_SH) or close()'
check "a mount with versions still refuses" gets versioned ENOLCK 'take("file") or lock(fcntl.LOCK_SH)'
does writer '__import__("sqlite3").connect(at("db")).executescript("create table t(x); insert into t values(42)") and None'
select='__import__("sqlite3").connect("file:" + at("db?%s"), uri=True).execute("select x from t").fetchone()[0]'
on r sync "$WORK/r"
on v sync "$WORK/v/.pact"
check "SQLite reads with ro" gets reader 42 "${select/\%s/mode=ro}"
check "  and with versions, if it takes no lock" gets versioned 42 "${select/\%s/immutable=1}"

echo "# nested shared locks"
writer_waits() { on a sync "$a" && on a grep -qw waits "$a/.pact/locks"; }
declare -A calls=([flock]='lock(%s)' [fcntl]='fcntl.lockf(turn, %s, 10)')
for kind in flock fcntl; do
    call=${calls[$kind]}
    share="take('file') or ${call/\%s/fcntl.LOCK_SH}" try="take('file') or ${call/\%s/fcntl.LOCK_SH | LOCK_NB}"
    actor $kind-job a && actor $kind-stranger a
    does $kind-job "$share"
    fork_actor $kind-job $kind-tool
    begins writer "${call/\%s/LOCK_EX}"
    eventually writer_waits
    check "$kind: a child passes the waiting writer" gets $kind-tool OK "$share"
    check "  So does the holder itself" gets $kind-job OK "$try"
    check "  Another process of that host does not" gets $kind-stranger EAGAIN "$try"
    signal_actor $kind-job KILL
    check "  The writer waits for both" still_waits writer
    signal_actor $kind-tool KILL
    check "  and then gets the lock" ends_with writer OK
    does writer "${call/\%s/LOCK_UN}"
done
actor ranges a && actor other a
does ranges 'take("file") or fcntl.lockf(turn, fcntl.LOCK_SH, 1, 100)'
does other 'take("file") or fcntl.lockf(turn, fcntl.LOCK_SH, 1, 5)'
begins writer 'fcntl.lockf(turn, LOCK_EX, 10)'
eventually writer_waits
check "a lock on other bytes lets nobody pass" gets ranges EAGAIN 'fcntl.lockf(turn, fcntl.LOCK_SH | LOCK_NB, 1, 5)'
signal_actor other KILL
ends_with writer OK || fail "the writer gets no lock"
spawn a sh -c 'exec 9<"$0/file"; flock -s 9 && : >"$1/shares" && read -r _ <"$1/go" && flock -s "$0/file" true' "$a" "$WORK" \
    "$(mkfifo "$WORK/go")"
eventually test -e "$WORK/shares"
begins writer 'lock()'
eventually writer_waits
echo >"$WORK/go"
check "a script that has locked a descriptor counts as the holder" ends_with writer OK

echo "# many opens of one lock file"
# Prints the worker's processor time for one turn, in microseconds.
cost_among() { # OPENS
    on a /usr/bin/python3 - "$a/threads" "$1" "$(inner_pid "$(worker_on a)")" <<'END'
import fcntl, os, resource, sys, time
path, opens, worker = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
waiting = [os.open(path, os.O_RDWR) for _ in range(opens)]
costs = []
for _ in range(7):
    before = time.clock_gettime_ns(~worker << 3 | 2)
    waiting.append(os.open(path, os.O_RDWR))
    fcntl.flock(waiting[0], fcntl.LOCK_EX)
    os.close(waiting.pop(0))
    costs.append(time.clock_gettime_ns(~worker << 3 | 2) - before)
print(sorted(costs)[3] // 1000)
END
}
if [[ ! ${PACT_LOCK_DELAYS:-} ]]; then
    on a touch "$a/threads"
    few=$(cost_among 60) many=$(cost_among 600)
    check "ten times the opens cost a turn at most twenty times as much: $few and $many us" test "$many" -le $((20 * few))
fi

echo "# a control file of a removed directory"
if needs resent_calls; then
    actor curious a
    does curious 'os.mkdir(at("gone")) or take("gone/.pact/stat") or os.rmdir(at("gone"))'
    kill -KILL "$(worker_on a)"
    does curious 'globals().update(kept=os.open(at("file"), os.O_RDONLY)) or close()'
    worker=$(worker_on a)
    does writer 'os.pwrite(turn, b"44", 0) and os.fsync(turn)'
    on a sync "$a"
    check "its close leaves the new worker alive" test "$(worker_on a)" = "$worker"
    check "  and open files follow the tree" gets curious "b'44'" 'os.pread(os.open(at("file"), os.O_RDONLY), 2, 0)'
fi
finish
