#!/bin/bash
# Provokes errors and warnings of the manual. The programs must say what the manual quotes.
# shellcheck disable=SC2016 # Other shells expand those variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
KEYS=$WORK/keys m=$WORK/m log=$WORK/replica-1.log client=$(realpath "$(dirname "$0")/../zookeeper/zookeeper_client.py")

calls() { python3 -c "import ctypes, fcntl, os, signal, sys; libc = ctypes.CDLL(None); $1"; }

ctl keygen "$KEYS" >/dev/null
ctl keygen "$WORK/foreign" >/dev/null
mkdir "$WORK/data-3"
mount -t tmpfs -o size=48m none "$WORK/data-3" && MOUNT_PIDS[$WORK/data-3]='' # It is unmounted at exit.
start_ensemble 3 --log-level warn --log-level info
eventually all_follow || fail "the ensemble does not begin"
logs_quote "$log" 'is given twice'
start_mount "$m" -o session_timeout=9s,session_timeout=4s,commit=1h,noatime,atime,lost=none
logs_quote "$m.log" 'only the last one counts'
logs_quote "$m.log" 'is given too'
cd "$m" || exit

echo "# calls that a healthy mount refuses"
mkdir -p dir/child small '{ephemeral}alive' team
echo x >file
gives_errno EEXIST mkdir dir
gives_errno ENOENT cat missing
gives_errno EISDIR cat dir
gives_errno ENOTDIR mkdir file/child
gives_errno ENOTEMPTY rmdir dir
gives_errno ENAMETOOLONG mkdir "$(printf '%0250d' 0){seq}"
gives_errno EPERM mkdir alive/child
gives_errno EINVAL mkdir '{owner=$$}quoted'
gives_errno EFBIG truncate -s 17M file
gives_errno ENODATA calls 'os.getxattr("file", "user.missing")'
gives_errno ERANGE calls 'libc.getxattr(b"file", b"user.pact.mzxid", ctypes.create_string_buffer(1), 1); libc.perror(None); sys.exit(1)'
gives_errno EOPNOTSUPP calls 'fcntl.flock(open(".pact/stat"), fcntl.LOCK_EX)'
holding='held = open("file"); fcntl.flock(held, fcntl.LOCK_EX); other = open("file")'
gives_errno EAGAIN calls "$holding; fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)"
gives_errno EINTR calls "$holding; signal.signal(signal.SIGALRM, lambda *_: 0); signal.setitimer(0, 0.2, 0.2)
libc.flock(other.fileno(), fcntl.LOCK_EX); libc.perror(None); sys.exit(1)"
gives_errno ECANCELED sh -c '{ echo "check --if-version 99 file" >&3; cat <&3; } 3<>.pact/txn'
gives_errno ECANCELED calls 'fd = os.open(".pact/txn", os.O_RDWR); os.write(fd, b"create unread\n"); os.close(fd)'
logs_quote "$m.log" 'wrote a transaction'
echo 'nodes 5 bytes 10' >small/.pact/quota
gives_errno EDQUOT cp /etc/passwd small
export PACTFS_SERVERS=$SERVERS PACTFS_KEY=$KEYS/mount.key
gives_errno EIO calls 'os.write(os.open("file", os.O_WRONLY), bytes(5000)); os.system("$PACT_BIN/pactctl limits file=4K")
txn = os.open(".pact/txn", os.O_RDWR); os.write(txn, b"create late\n"); os.read(txn, 999); os.read(txn, 999)'
ctl limits file=default >/dev/null
gives_errno EDEADLK calls 'held = open("file", "a"); ready, tell = os.pipe(); fcntl.lockf(held, fcntl.LOCK_EX, 1, 0)
if child := os.fork(): os.read(ready, 1)
else: fcntl.lockf(held, fcntl.LOCK_EX, 1, 1); os.write(tell, b"x")
fcntl.lockf(held, fcntl.LOCK_EX, 2, 0); sys.exit(child and os.wait()[1] != 0)'
mkdir '{Ephemeral}typo'
logs_quote "$m.log" 'mistyped token'
gives_errno ENOENT ls .pact/at/-400d
logs_quote "$m.log" '.pact/at/'
{ calls 'os.open("file", os.O_WRONLY | os.O_TRUNC); os.kill(os.getpid(), 9)'; } 2>/dev/null
logs_quote "$m.log" 'bytes by'
cd /

echo "# a full tree"
ctl limits tree=1M >/dev/null
head -c 900K /dev/zero | ctl set /file -
logs_quote "$log" 'the tree has reached'
sync "$m"
gives_errno ENOSPC dd if=/dev/zero of="$m/large" bs=500K count=1
logs_quote "$m.log" 'a write is refused'
check "pactctl is refused too" not ctl set /dir - < <(head -c 500K /dev/zero)
logs_quote "$log" 'a write of session'
ctl limits tree=100T >/dev/null 2>&1
logs_quote "$log" 'is only safe for'
ctl limits tree=default >/dev/null

echo "# keys and options"
ctl grant --key-out "$WORK/team.key" team /team r
KEYS='' start_mount "$WORK/team" -o "key=$WORK/team.key,root=/team,keep=/,cache=$WORK/team.cache"
gives_errno EACCES mkdir "$WORK/team/new"
eventually test -s "$WORK/team.cache"
ctl revoke team
logs_quote "$WORK/team.log" 'no replica takes this mount'
logs_quote "$WORK/team.log" 'so the file'
stop_mount "$WORK/team"
KEYS=$WORK/foreign SERVERS=${SERVERS%%,*} check "a foreign key is refused" not ctl ls /
logs_quote "$log" '(from …)'
start_mount "$WORK/versions" -o ro,versions
gives_errno ENOLCK flock "$WORK/versions/file" true
kill_hard "$(mount_pid "$WORK/versions")"
check ENOTCONN eventually fails_with ENOTCONN ls "$WORK/versions"
start_mount "$WORK/child" -o root=/dir/child
ctl rm /dir/child
logs_quote "$WORK/child.log" 'root='
kill -9 "$(worker_of "$(mount_pid "$WORK/child")")"
logs_quote "$WORK/child.log" 'the worker was ended'

echo "# a lock that hangs"
mkfifo "$WORK/go"
setsid flock "$m/lock" sh -c 'touch "$0.held"; read -r _ <"$0"; mkdir "$1/late"' "$WORK/go" "$m" 2>"$WORK/holder" &
holder=$!
eventually test -e "$WORK/go.held"
check "pactctl locks names the holder" grep -w "$holder" <(ctl locks)
ctl sessions end "$(ctl locks | awk '$NF == "/lock" { print $(NF - 2) }')" >/dev/null
logs_quote "$m.log" 'the session was lost'
logs_quote "$m.log" 'under the lost session'
echo >"$WORK/go"
wait $holder
gives_errno ESTALE not cat "$WORK/holder"

echo "# a full disk"
cat /dev/zero >"$WORK/data-3/ballast" 2>/dev/null
fills_log() { head -c 4M /dev/urandom | ctl set /file - && has_quote 'writes wait until there is space' "$WORK/replica-3.log"; }
check "the replica says that its disk is full" eventually fills_log
rm "$WORK/data-3/ballast"
check "the replica resumes" eventually all_follow

echo "# a lost majority"
start_mount "$WORK/fresh" -o "consistency=open,session_timeout=3s,grace=1h,keep=/dir,cache=$WORK/cache"
for id in 2 3; do kill_replica $id; done
logs_quote "$m.log" 'a leader and a majority'
logs_quote "$m.log" 'reads may be stale'
logs_quote "$m.log" 'there is no leader'
logs_quote "$WORK/fresh.log" 'in doubt'
prints_quote 'NO QUORUM' ctl status
check EROFS eventually fails_with EROFS mkdir "$m/never"
check "the session says that reads are stale" eventually grep -x 'stale 1' "$m/.pact/session"
ls "$WORK/fresh/dir"
logs_quote "$WORK/fresh.log" 'consistency=open'
stop_mount "$WORK/fresh"
kill_replica 1
start_mount "$WORK/fresh" -o "keep=/dir,cache=$WORK/cache"
logs_quote "$WORK/fresh.log" 'serves the copy'
gives_errno ETIMEDOUT cat "$WORK/fresh/file"
echo damaged >"$WORK/damaged"
mkdir "$WORK/waiting"
"$PACT_BIN/pactfs" -f -o "wait,op_timeout=1s,keep=/,cache=$WORK/damaged" "$SERVERS" "$WORK/waiting" 2>"$WORK/waiting.log" &
MOUNT_PIDS[$WORK/waiting]=$!
logs_quote "$WORK/waiting.log" 'is not used'
logs_quote "$WORK/waiting.log" 'the mount at'
logs_quote "$WORK/fresh.log" 'see whether pactd runs'

echo "# a recovery"
port=$(free_ports 1)
start_replica 1 --recover --zookeeper "$port" --zookeeper-ensemble ours
logs_quote "$log" 'an ensemble of one'
logs_quote "$log" 'all sessions'
eventually leads 1

echo "# ZooKeeper clients"
refused() { # WORDS COMMAND-OF-THE-CLIENT...
    (IFS=$'\t' && printf 'connect\t%s\n%s\n' "$port" "${*:2}") | python3 "$client" >/dev/null
    logs_quote "$log" "$1"
}
refused 'invalid or reserved path' create /.pact
refused 'refused a name' create "/$(printf %09000d 0)"
refused 'refused a path' create "$(printf '/%0200d' {1..30})"
refused 'refused data' set_large /file $((16 * 1024 * 1024 + 1))
refused 'refused a request of' set_large /file $((18 * 1024 * 1024))
refused 'refused a multi' create_many /many 16385
refused 'refused an ACL' restrict / digest malformed
refused 'authentication failed, because' auth unknown x
refused 'expects the ensemble' auth ensemble theirs
refused 'SASL authentication failed' sasl_token
refused 'is not supported' raw 0000000800000001000003e7
refused 'has no header' raw 0000000100
refused 'a frame claims' raw 7fffffff
check "a TLS client is refused" not openssl s_client -connect "127.0.0.1:$port" </dev/null
logs_quote "$log" 'speaks TLS'
check "each refusal names an address" not grep -F "(from )" "$WORK"/replica-*.log
finish
