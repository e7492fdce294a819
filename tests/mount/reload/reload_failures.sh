#!/bin/bash
# A reload that cannot work changes nothing, and a kill during a reload does no more harm than at any other time.
# Label: delays
# shellcheck disable=SC2016  # The installed scripts expand their own variables.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

start_ensemble 3
mount_installed "$A" "$SERVERS" -o "$PATIENT,commit=1h"
start_mount "$B" -o "$PATIENT"
worker=$(worker_of "$(mount_pid "$A")")
echo cached >"$A/cached"

echo "# refusals"
check "a plain directory is refused" refuses "$WORK" 2 'no pactfs is mounted there'
check "a reload takes no options" grep 'keeps the mount' <("$PROGRAM" --reload -o ro "$A" 2>&1)
chmod 755 "$WORK"
check "another user is refused" grep "only root and the mount's owner" <(setpriv --reuid 65534 "$PROGRAM" --reload "$A" 2>&1)
rm "$PROGRAM"
check "a missing program is refused" refuses "$A" 1 'No such file'
install_program "$A/cached"
check "a file that is no program is refused" refuses "$A" 1 'Exec format error'
install_program /bin/true
check "another program is refused" refuses "$A" 1 'it has ended with status 0'
install_script 'ulimit -c 0; kill -SEGV $$'
check "a program that crashes is refused" refuses "$A" 1 'Segmentation fault'
install_script 'printf "\143" 1<>/dev/fd/$PACTFS_INHERITANCE'
check "another format is refused" refuses "$A" 3 'cannot read a handover of format 99'
install_script 'set -- "$@" -o unknown'
check "a program that lacks an option is refused" refuses "$A" 3 'no such option'
install_program "$PACT_BIN/pactfs"
if needs tmpfile; then
    python3 -c 'import fcntl, os, signal, sys
fcntl.flock(os.open(sys.argv[1], os.O_TMPFILE | os.O_RDWR), fcntl.LOCK_EX); print("locked", flush=True); signal.pause()' "$A" >"$WORK/locked" &
    eventually test -s "$WORK/locked" || fail "the file is not locked"
    check "a lock on an unnamed file is refused, with its process" refuses "$A" 1 "process $! (python3) locks a file that has no name"
    kill_hard $!
fi
kill_replica 1
kill_replica 2
check "a cluster without a majority is refused" refuses "$A" 1 'majority'
check "the mount serves on" grep cached "$A/cached"
check "the worker is still the first one" test "$(pgrep -P "$(mount_pid "$A")")" = "$worker"
start_replica 1
start_replica 2
{ eventually all_follow && eventually sync "$A" "$B"; } || fail "the cluster does not return"
check "a reload succeeds after the outage" reload "$A"

echo "# at the same time"
askers=()
for _ in 1 2 3; do
    reload "$A" &
    askers+=($!)
done
for pid in "${askers[@]}"; do check "one of three simultaneous reloads succeeds" wait "$pid"; done
begin_reload "$A" start
install_program /bin/false
continue_reload
check "a program that was installed meanwhile does not become the supervisor" grep 'only the worker is new' "$WORK/asker"

echo "# kills"
count_reloads() { grep -c 'is reloaded' "$A.log"; }
has_reloads_beyond() { (($(count_reloads) > $1)); }
for kill in {check,drain,start,exec}:{ASKER,CANDIDATE} {check,drain}:OLD; do
    victim=${kill#*:} kept=all
    [[ $victim != OLD && $kill != exec:CANDIDATE ]] || kept=lock # That is the worker which serves.
    [[ $kept == all ]] || needs resent_calls || continue
    occupy
    begin_reload "$A" "${kill%:*}"
    reloads=$(count_reloads)
    kill -9 "${!victim}"
    continue_reload 2>/dev/null
    # The installed script must stay until then, because bash opens a script by name after the exec.
    [[ $victim != ASKER ]] || check "$kill: the reload ends without its command" eventually has_reloads_beyond "$reloads"
    check "$kill: $kept is kept" has_survived $kept
    install_program "$PACT_BIN/pactfs"
    check "$kill: the next reload succeeds" reload "$A"
done
stop_mount "$A"

for kill in {check,drain,start,exec}:{KILL,TERM}; do
    install_program "$PACT_BIN/pactfs"
    mount_installed "$A" "$SERVERS" -o "$PATIENT"
    mkdir "$A/{ephemeral}$kill"
    begin_reload "$A" "${kill%:*}"
    kill "-${kill#*:}" "$SUPERVISOR"
    continue_reload 2>/dev/null
    if [[ $kill == *TERM ]]; then
        check "$kill: the supervisor ends cleanly" wait "$SUPERVISOR"
        check "$kill: the mount is gone" not findmnt "$A"
        check "$kill: the session has ended" eventually test ! -e "$B/$kill"
    else
        check "$kill: the command says so" grep 'the mount has ended' "$WORK/asker"
        check "$kill: the mount stays, dead" grep -E 'not connected|connection abort' <(stat -f "$A" 2>&1)
    fi
    for pid in "$OLD" "$CANDIDATE"; do eventually has_exited "$pid" || fail "$kill: a process is left"; done
done

echo "# a new worker that hangs"
install_program "$PACT_BIN/pactfs"
mount_installed "$A" "$SERVERS" -o "session_timeout=${PACT_EMULATED:+1}15s,commit=1h"
occupy
begin_reload "$A" start
wait "$ASKER"
check "the old program takes over again" grep 'taken over again: it does not answer' "$WORK/asker"
check "the session has survived" has_survived all
stop_mount "$A"
finish
