#!/bin/bash
# Opens, writes and locks wait for the end of an outage, and an open with O_RDWR outlasts any outage. The cases are in
# outage_waits.py. Each case has a mount of its own, behind a link that the case can cut. CASES=REGEX chooses cases by name.
# Label: essential sample delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
here=$(realpath "$(dirname "$0")")
patient=session_timeout=300s,op_timeout=300s

play() { # TITLE CASE OPTIONS
    [[ $2 =~ ${CASES:-} ]] || return 0
    local name=$2-$CHECKS link relay=(python3 "$here/../support/slow_link.py" "${CLIENT_PORTS[1]}" 1000000000 0 127.0.0.2)
    mkdir "$WORK/other/$name"
    (exec "${relay[@]}" >"$WORK/$name.port" 2>/dev/null) &
    link=$!
    eventually test -s "$WORK/$name.port" || fail "the link does not start"
    mount_at "$WORK/$name" "127.0.0.2:${CLIENT_PORTS[1]}" -o "root=/$name,$3"
    check "$1" python3 -B "$here/outage_waits.py" "$2" "$WORK/$name" "$WORK/other/$name" "$(mount_pid "$WORK/$name")" "$link" "${relay[@]}"
    kill_hard "$link" 2>/dev/null
    umount -l "$WORK/$name" 2>/dev/null
    ended "$(mount_pid "$WORK/$name")" "the mount of $name"
    unset "MOUNT_PIDS[$WORK/$name]"
}

"$PACT_BIN/pactctl" keygen "$WORK" >/dev/null
KEYS=$WORK
start_ensemble 1
start_mount "$WORK/other" -o $patient
OTHER_WORKER=$(worker_of "$(mount_pid "$WORK/other")")
export OTHER_WORKER
mkdir "$WORK"/{writer,reader,user}
ctl grant --key-out "$WORK/writer/mount.key" writer / rw >/dev/null || fail "no key for the writer"
ctl grant --key-out "$WORK/reader/mount.key" reader / r >/dev/null || fail "no key for the reader"
ctl grant --as 1000:1000 --key-out "$WORK/user/mount.key" user / rw >/dev/null || fail "no key for the user"

play "calls wait while the link is down, and changes of names fail" link_down $patient
play "calls wait while the link is silent" link_silent $patient
KEYS=$WORK/writer play "calls wait with a granted key and commit=0" link_down $patient,commit=0
play "a signal ends a wait, and so does the mount's end" signals $patient
play "a rewrite whose last write a signal has ended is not committed" interrupted_rewrites $patient,commit=6s
play "a new quota is checked after a reconnect, and is buffered when the link falls silent" quota_writes $patient
play "a call that has waited meets the other host's files and locks" meets_changes $patient
play "a call outlasts two outages" two_outages $patient
KEYS=$WORK/writer play "  also with a granted key and commit=0" two_outages $patient,commit=0
play "a reader with consistency=open outlasts a change and a reconnect" reader_meets_reconnect $patient,consistency=open
play "a call after one that has failed meets the changes of an outage" after_lost_repetition session_timeout=300s,op_timeout=5s,outage_wait=300s
KEYS=$WORK/user play "  also a move into a directory that the key may only search" moved_out_of_sight $patient
play "a wait outlasts the session, and only the holder is fenced" session_lost session_timeout=4s,outage_wait=300s,lost=none
play "calls fail at op_timeout after the outage began" wait_ends session_timeout=300s,op_timeout=4s
play "outage_wait=2s ends the wait early" wait_ends $patient,outage_wait=2s
play "an open with O_RDWR succeeds later, and its path is checked" unchecked_opens $patient,outage_wait=2s
KEYS=$WORK/writer play "  also with a granted key and commit=0" unchecked_opens $patient,outage_wait=2s,commit=0
KEYS=$WORK/reader play "  but not with a key that may only read" open_is_refused $patient,outage_wait=2s
if needs resent_calls; then
    play "an unchecked path is not trusted after the worker's death" worker_killed $patient,outage_wait=2s
fi

echo "# no replica runs"
cached="$patient,keep=/,cache=$WORK/saved"
echo old | tee "$WORK"/other/{cached,fresh} >/dev/null
start_mount "$WORK/cached" -o "$cached"
eventually test -s "$WORK/saved"
stop_mount "$WORK/cached"
start_mount "$WORK/fresh" -o $patient,outage_wait=2s,consistency=open,keep=/
stop_replica 1
start_mount "$WORK/cached" -o "$cached"
mkfifo "$WORK/go"
writers=()
for name in cached fresh; do
    (exec 3<>"$WORK/$name/$name" 4<>"$WORK/go" && : >"$WORK/$name.open" && read -rN 1 -u 4 && echo new >&3) &
    writers+=($!)
    check "the $name mount opens a file with O_RDWR" eventually test -e "$WORK/$name.open"
done
start_replica 1
for name in cached fresh; do eventually mkdir "$WORK/$name/$name.back"; done
printf 12 1<>"$WORK/go"
wait "${writers[@]}"
for name in cached fresh; do
    check "the $name mount writes that file after the outage" eventually grep -x new "$WORK/other/$name"
    stop_mount "$WORK/$name"
done
stop_mount "$WORK/other"
stop_ensemble
finish
