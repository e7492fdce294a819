#!/bin/bash
# After a takeover that is refused, killed or frozen, the old process serves on.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/takeover.common
. "$(dirname "$0")/takeover.common"

DATA=$WORK/other start_pactd
other=$SERVERS PORT=0
start_pactd
start_mount "$B" -o "$PATIENT"
take_over || fail "the mount does not start"
worker=$(worker_of "$SERVING")
mkdir "$A/team"

echo "# refusals"
for option in root=/team ro consistency=open templates=off commit=0; do
    check "$option is refused" is_refused 3 "differs in ${option%=*}" -o "$option"
done
check "noexec is refused" is_refused 3 'differs in the options of mount(8)' -o noexec
SERVERS=$other check "another cluster is refused" is_refused 3 'belongs to another cluster'
WITHIN=(unshare --pid --kill-child)
check "another pid namespace is refused" is_refused 3 'differs in the pid namespace'
WITHIN=(sh -c 'mount -t tmpfs -o mode=700 run /run/pactfs && exec "$@"' sh)
check "a second installation is refused" is_refused 3 'another /run/pactfs'
chmod 777 "$WORK"
WITHIN=(env "XDG_RUNTIME_DIR=$WORK" setpriv --reuid 65534)
check "another user is refused" is_refused 3 "only the mount's owner"
WITHIN=()
chmod 700 "$WORK"
mkdir "$WORK/node/part"
mount --bind "$A/team" "$WORK/node/part"
A=$WORK/node/part check "a team's volume is not taken for the mount" is_refused 2 'only a subdirectory'
umount "$WORK/node/part"
check "ready= cannot be in the mount" is_refused 2 'outside the mount' -o "ready=$A/team/ready"
check "ready= removes no data" is_refused 2 'other than an empty file' -o "ready=$PROGRAM"
check "ready= needs its directory" is_refused 2 'No such file' -o "ready=$WORK/missing/ready"
stop_pactd
check "a takeover in an outage is refused" is_refused 1 'cannot take over' -o bg
check "the mount serves in the outage" test -d "$A/team"
start_pactd
eventually sync "$A" "$B" || fail "the cluster does not return"
check "the worker is still the first one" test "$(pgrep -P "$SERVING")" = "$worker"
check "nothing covers the mount" mounts_are 'tmpfs fuse.pactfs'

# A stand-in for a later release listens at the mount's address. The next reload takes the address back.
python3 -c 'import os, socket, struct, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
os.unlink(sys.argv[1]); listener.bind(sys.argv[1]); listener.listen(); print("listens", flush=True)
listener.accept()[0].send(struct.pack("cI", b"O", 99))' /run/pactfs/takeover-* >"$WORK/listens" &
eventually test -s "$WORK/listens" || fail "the stand-in does not listen"
check "another format is refused" is_refused 3 'cannot read a handover of format 99'
reload "$A"
occupy
check "a worker that cannot start says why" is_refused 1 'not a regular file' -o "keep=/,cache=$WORK/bin"
check "all is kept" has_survived all

echo "# kills"
count_failures() { grep -c 'the reload has failed' "$WORK/$SERVING.log"; }
has_more_failures() { (($(count_failures) > $1)); }
for kill in {check,drain,start}:{KILL:NEW,TERM:NEW,KILL:CANDIDATE} drain:KILL:OLD claim:KILL:NEW; do
    IFS=: read -r step signal victim <<<"$kill"
    kept=all
    [[ $victim != OLD && $step != claim ]] || kept=lock # That ends the worker which serves.
    [[ $kept == all ]] || needs resent_calls || continue
    occupy
    begin_takeover "$step"
    failures=$(count_failures)
    kill "-$signal" "${!victim}"
    kill -CONT "$OLD" "$NEW" 2>/dev/null
    check "$kill: the new process fails" not wait "$NEW"
    eventually has_more_failures "$failures" || fail "$kill: the old process does not notice"
    eventually has_ended "$CANDIDATE" || fail "$kill: the candidate is left"
    check "$kill: $kept is kept" has_survived $kept
done
check "the old process is still ready" is_ready "$SERVING"

# A killed worker keeps the lock of the record while cgroup v1 freezes its container. This shell stands in for that worker.
begin_takeover start
record=$(grep -lsx "mountpoint $A" /run/pactfs/*)
exec 5<"$record"
flock 5
kill_hard "$NEW"
check "holders are still recorded after such a worker" flock "$A/lock" grep '^+ ' "$record"
check "the record is a new file" test ! "$record" -ef /dev/fd/5
exec 5<&-

occupy
previous=$SERVING
begin_takeover start
stop_pactd
thaw
start_pactd 3>&-
check "a takeover outlasts an outage in its pause" serves "$NEW"
end_process "$previous"
eventually sync "$B" || fail "the other host does not return"
check "all is kept" has_survived all

for kill in {check,drain,start,claim}:TERM {start,claim}:{KILL,STOP}; do
    occupy
    previous=$SERVING
    begin_takeover "${kill%:*}"
    kill "-${kill#*:}" "$previous"
    thaw
    check "$kill to the old process: the new one serves" serves "$NEW"
    [[ $kill != *STOP ]] || { kill "$previous" && kill -CONT "$previous"; }
    [[ $kill == *KILL ]] || check "$kill: the old process ends cleanly" wait "$previous"
    check "$kill: all is kept" has_survived all
done
begin_takeover start
kill "$SERVING"
kill_hard "$NEW"
check "SIGTERM takes effect after a failure" wait "$SERVING"
check "the placeholder is left" mounts_are tmpfs

echo "# a frozen container"
SERVING='' OPTIONS=session_timeout=${PACT_EMULATED:+1}15s,commit=1h
for step in check start claim; do
    kept=all
    [[ $step != claim ]] || kept=lock
    [[ $kept == all ]] || needs resent_calls || continue
    check "$step: a process serves" take_over
    occupy
    begin_takeover $step
    freeze "$NEW" "$CANDIDATE"
    check "$step: the old process gives up" eventually grep 'it does not answer' "$WORK/$SERVING.log"
    check "$step: $kept is kept" has_survived $kept
    thaw
    check "$step: the new process ends when it thaws" has_failed 1 'it does not answer'
done
end_mount

echo "# keys"
KEYS=$WORK/keys OPTIONS=$PATIENT
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
"$PACT_BIN/pactctl" keygen "$WORK/foreign" >/dev/null
start_ensemble 1
for team in web db; do
    ctl mkdir /$team
    eventually ctl grant $team /$team rw --key-out "$KEYS/$team.key"
done
take_over -o "key=$KEYS/web.key"
session=$(grep '^session' "$A/.pact/session")
check "another cluster's key is refused" is_refused 1 key -o "key=$WORK/foreign/mount.key"
check "another principal's key is refused" is_refused 3 "no right to the mount's session" -o "key=$KEYS/db.key"
check "the same key takes over" take_over -o "key=$KEYS/web.key"
check "a key with full access takes over" take_over -o "key=$KEYS/mount.key"
check "the session is the same" grep -x "$session" "$A/.pact/session"
end_mount
finish
