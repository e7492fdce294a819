#!/bin/bash
# Provokes the warnings of the manual that need a failing or slow system call.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
cd "$WORK" || fail "no directory"
installed strace || skip
strace -o /dev/null true || skip "strace cannot trace here"
export ASAN_OPTIONS=detect_leaks=0 # LeakSanitizer cannot run under strace.
start_pactd
mkdir m
without() { # CALL ERRNO WORDS [OPTION...]
    begin_log m.log
    strace -fo /dev/null -e "trace=$1" -e "inject=$1:error=$2" "$PACT_BIN/pactfs" "$SERVERS" "$WORK/m" "${@:4}" 2>m.log &
    logs_quote m.log "$3"
    umount -cl m 2>/dev/null
    wait $!
}
without setsid EPERM 'leave the process group'
without chdir EACCES 'leave the directory'
without clone EAGAIN 'cannot start a worker' -f
! needs expiring_names || without unshare EPERM 'keeps files open' -f
without unshare EPERM 'raise no inotify' -f

echo "# a daemon without /dev/null"
mkdir dev && touch dev/fuse
python3 -uc 'import socket
log = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
log.bind("dev/log")
while True: print(log.recv(4096).decode())' >syslog &
eventually test -S dev/log
# shellcheck disable=SC2016  # The inner shell expands them.
unshare -m sh -c 'mount --bind /dev/fuse dev/fuse && mount --rbind dev /dev && "$0" "$1" m && umount m' "$PACT_BIN/pactfs" "$SERVERS" &>m.log
logs_quote syslog 'leave the terminal'
kill_hard $!

echo "# calls that fail in a running mount"
tamper() { # PID CALLS EFFECT [STRACE_OPTION...]
    : >attached
    strace -o /dev/null -p "$1" -e "trace=$2" -e "inject=$2:$3" "${@:4}" 2>attached &
    tracer=$!
    eventually grep -q attached attached || fail "strace does not attach: $(<attached)"
}
provokes() { # LOG WORDS
    logs_quote "$@"
    kill "$tracer" 2>/dev/null
    # strace can wait for ever to detach a thread whose call to the mount needs another, stopped thread.
    happens_within 2 has_exited "$tracer" || kill -9 "$tracer"
    wait "$tracer"
}
worker() { worker_of "$(mount_pid "$WORK/$1")"; }

ctl create /file one >/dev/null
start_mount "$WORK/a" -o session_timeout=3s
python3 -uc 'import mmap, os, signal
print((page := mmap.mmap(os.open("a/file", os.O_RDONLY), 0, mmap.MAP_PRIVATE, mmap.PROT_READ))[0])
signal.pause()' >mapped &
mapper=$!
eventually test -s mapped
tamper "$(worker a)" /^clone error=EAGAIN -f
ctl set /file two
provokes a.log 'cannot start a thread'
kill_hard $mapper

(for fd in {10..300}; do eval "exec $fd</dev/null"; done && exec sleep infinity) &
bystander=$!
setsid flock -F a/file sleep infinity &
holder=$!
eventually not ctl lock -n /file true
tamper "$(worker a)" getdents64 delay_exit=3s:when=1 -f -P "/proc/$bystander/fdinfo" -P "/proc/$bystander/fd"
ctl sessions end "$(ctl locks | awk '$NF == "/file" { print $(NF - 2) }')"
provokes a.log 'no time to see'
kill_hard $holder
kill_hard $bystander

tamper "$(worker a)" sendto error=EPIPE
umount a
provokes a.log 'supervisor has gone'

start_mount "$WORK/versions" -o ro,versions
cat versions/file >/dev/null
tamper "$(worker versions)" writev,write delay_enter=3s:when=1 -f -P /dev/fuse
ctl set /file three
provokes versions.log 'an old version may'

if needs resent_calls; then
    tamper "$(mount_pid "$WORK/versions")" write error=EINVAL -f -P /dev/fuse
    kill -9 "$(worker versions)"
    provokes versions.log 'does not send calls again'
fi
stop_mount "$WORK/versions"

"$PACT_BIN/pactfs" -f -o wait "127.0.0.1:$(free_ports 1)" m 2>m.log &
MOUNT_PIDS[$WORK/m]=$!
eventually mountpoint -q m
tamper "$(worker m)" writev error=EINVAL -f -P /dev/fuse
stat -f m &>/dev/null &
provokes m.log 'cannot answer the kernel'
kill_hard "$(mount_pid "$WORK/m")"

DATA=$WORK/embedded.data start_embedded "$WORK/embedded"
tamper "$(worker embedded)" fdatasync,fsync error=EIO -f
check "a write to a broken disk fails" not mkdir embedded/x
provokes embedded.log 'embedded replica has ended'

echo "# calls that fail in a replica"
start_mount "$WORK/behind" -o session_timeout=60s
freeze "$(worker behind)"
stop_pactd && start_pactd && ctl mkdir /missed
stop_pactd && start_pactd --history 1h
tamper "$PACTD_PID" /^pread error=EIO -f
kill -CONT "$(worker behind)"
check "a mount catches up although the log is unreadable" eventually test -d behind/missed
provokes pactd.log 'a snapshot to send'
stop_mount "$WORK/behind"
head -c 4M /dev/urandom | ctl create /large - >/dev/null
mkdir "$DATA"/{snapshot,audit-trail}.tmp
stop_pactd
logs_quote pactd.log 'a last snapshot'
logs_quote pactd.log 'changes after a restart'

traced_pactd() { # STRACE_OPTION...
    begin_log pactd.log
    strace -Do calls -e trace=eventfd2 "$@" "$PACT_BIN/pactd" --id 1 --data traced --ensemble "1=127.0.0.1:0:$PORT" 2>pactd.log &
    PACTD_PID=$!
    started pactd.log $! 'serving on port' pactd
    stop_pactd
}
traced_pactd
traced_pactd -e "inject=eventfd2:error=EMFILE:when=$(grep -nFm 1 '(0, EFD_CLOEXEC)' calls | cut -d: -f1)"
logs_quote pactd.log 'no thread could be started'

start_ensemble 3
eventually all_follow || fail "the ensemble does not begin"
ctl mkdir /early && eventually same_digests
follower=3
stop_replica $follower
eventually ctl mkdir -p /missed
for id in 1 2; do stop_replica $id; done # After a restart, the missed entry is only on the disks.
for id in 1 2; do start_replica $id; done
LEADER=$(leader)
tamper "${REPLICA_PIDS[LEADER]}" /^pread error=EIO -f
start_replica $follower
check "a follower catches up although the leader's log is unreadable" eventually same_digests
provokes "replica-$LEADER.log" 'a snapshot to send'

tamper "${REPLICA_PIDS[follower]}" /^pwrite,fsync,fdatasync error=ENOSPC -f
kill_replica "$LEADER"
provokes "replica-$follower.log" 'the replica has stopped'
check "the replica begins anew when there is space" eventually ctl mkdir -p /later
stop_ensemble
finish
