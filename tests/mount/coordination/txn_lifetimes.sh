#!/bin/bash
# A flat transaction needs no answer before it is sent. Its ephemeral and owned nodes behave like those of the tokens.
# Label: essential reloading delays
# shellcheck disable=SC2016  # What is given to `bash -c` expands there.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/coordination/txn.common
. "$(dirname "$0")/txn.common"
a=$WORK/a b=$WORK/b KEYS=$WORK/keys patient=session_timeout=300s
chmod 755 "$WORK"
mkfifo -m 666 "$WORK/gate"
expect_outages # The relay holds its answers back, also those for a new worker.

children() { [[ $(ctl ls "$1" | wc -l) == "$2" ]]; } # PATH COUNT
owns() { grep -qx "owned $2" "$1/.pact/session"; }   # MOUNT COUNT
# The owner commits the lines with its pid in place of ME, and then stays.
start_owner() { # DIRECTORY LINE...
    : >"$WORK/result"
    setsid "${caller[@]}" bash -c '{ printf "%s\n" "${@//ME/$$}" >&3; read -r result <&3; } 3<>"$0/.pact/txn"
        echo "$result"; exec sleep infinity' "$@" >"$WORK/result" &
    owner=$!
}
is_told() { eventually grep -q "$1" "$WORK/result"; }
hold_answers() { : >"$WORK/relay" && kill -USR1 "$relay" && eventually grep -q held "$WORK/relay"; }

"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
{ ctl create -p /d/unseen/q && ctl mkdir /d/q && ctl grant --key-out "$WORK/team.key" team /d rw; } >/dev/null || fail "the setup"
python3 "$(dirname "$0")/../support/slow_link.py" "${SERVERS##*:}" 1000000000 >>"$WORK/relay" &
relay=$!
eventually test -s "$WORK/relay" || fail "the relay does not start"
far=127.0.0.1:$(<"$WORK/relay")
mount_at "$a" "$far" -o $patient,op_timeout=60s
start_mount "$b" -o "$patient,key=$WORK/team.key,memory=512K"

echo "# one round trip"
ls "$a/d/q" >/dev/null
hold_answers
start_owner "$a/d/q" 'check --absent stop' 'create -s / x'
check "a flat transaction is committed before any answer comes" eventually children /d/q 1
kill -USR2 $relay
check "and then returns" is_told '2 done'
kill_hard $owner
check "its entry is named by the number alone" rm "$a/d/q/0000000000"
hold_answers
chmod 777 "$b/d/q"
caller=(setpriv --reuid 1234 --regid 1234 --clear-groups)
start_owner "$a/d/q" 'create -o ME mine'
eventually waits_in $owner request_wait_answer
kill -USR2 $relay
check "an old view refuses nothing" is_told '1 done'
kill_hard $owner
check "a user's node ends with its owner" eventually children /d/q 0
check "another user's process cannot be the owner" refuses '^line 2: the owner must' "$a/d/q" 'create x' "create -o $$ y"
caller=()

echo "# lifetimes"
check "nor can a stranger" refuses 'the owner must' "$a/d/q" "create -o $relay y"
check "a later line's stranger" refuses '^line 2: the owner must' "$a/d/q" "create -o $$ x" "create -o $relay y"
check "leaves no holder" grep -qx 'holders 0' "$a/.pact/session"
start_owner "$a/d/q" 'create -e host' 'create -o ME its' "create -o $$ ours" 'create brief' 'rm brief' 'set host x'
is_told '6 done'
kill_hard $owner
eventually test ! -e "$a/d/q/its"
check "each node has its own lifetime" rmdir "$a"/d/q/{host,ours}
for options in '-o 0' '-o x' '-o 99999999999' '-o 1 -o 2' "-o $$ -t 5s" '-e -c'; do
    check "create $options is refused" refuses '^line 1: create' "$a/d/q" "create $options x"
done
check "pactctl has no owners" ctl_refuses '.pact/txn' 2 txn - <<<"create -o $$ /x"
check "a failed transaction" refuses '^line 2: no such' "$a/d/q" "create -o $$ x" 'check missing'
check "owns nothing" owns "$a" 0
for mount in "$a" "$b"; do
    start_owner "$mount/d" 'create -o ME q/gone' 'create -so ME q/n- 1' 'create q/kept' 'create -o ME q/kept/in 2' \
        'create -so ME unseen/q/ 3' 'rm q/gone' 'create q/brief' 'rm q/brief'
    check "nodes are made among other lines" is_told '8 done'
    check "three of them are owned" owns "$mount" 3
    kill_hard $owner
    check "they end with their owner" eventually children /d/unseen/q 0
    check "and only the plain node stays" eventually rmdir "$mount/d/q/kept"
    check "nothing else does" children /d/q 0
done
echo '{seq}{owner}' >"$a/d/q/.pact/children"
start_owner "$a/d/q" 'create place-'
is_told '1 done'
check "a directory's policy numbers and owns" test -d "$a"/d/q/place-??????????
kill_hard $owner
check "that node ends too" eventually children /d/q 0
: >"$a/d/q/.pact/children"
commits "$b/d/q" 'create -e host x' >/dev/null
check "an ephemeral outlives its creator" children /d/q 1
stop_mount "$b"
check "but not its mount" children /d/q 0

echo "# a fence"
export -f txn commits refuses
export WORK
setsid -w bash -o pipefail -c 'commits "$0" "create -o $$ place" "create -o $$ other"
    { read -r <"$WORK/gate"
      refuses expired "$0" "create work" && refuses expired "$0" "create -e another" && echo fenced
      bash -c "commits \$0 \"create -o \$\$ place\" \"create -o \$\$ other\" && mkdir \$0/work && echo lifted" "$0"; echo ended; } &' "$a/d/q" >"$WORK/job" 2>&1
eventually children /d/q 0
echo >"$WORK/gate"
eventually grep -qx ended "$WORK/job"
check "the children of a dead owner are fenced" grep -qx fenced "$WORK/job"
check "until a new one takes the same node" grep -qx lifted "$WORK/job"
rmdir "$a/d/q/work"
eventually children /d/q 0

echo "# an answer that is lost"
if needs resent_calls; then
    start_owner "$a/d" 'create unlisted' 'create -o ME unlisted/node'
    is_told '2 done'
    first=$owner
    hold_answers
    start_owner "$a/d/q" 'create -so ME a-' 'create -o ME b' 'check --absent stop'
    eventually children /d/q 2
    kill -9 "$(worker_of "$(mount_pid "$a")")"
    kill -USR2 $relay
    check "the next worker reports the transaction" is_told 'all done'
    check "and knows the owners" eventually owns "$a" 3
    kill_hard $first
    check "also in a directory that it has never listed" eventually children /d/unlisted 0
    kill_hard $owner
    check "so the nodes end" eventually children /d/q 0
fi
stop_mount "$a"
PACT_RELOADING='' mount_at "$a" "$far" -o $patient,op_timeout=2s # The answers are held for longer than a new worker waits.
eventually ls "$a/d/q"
hold_answers
start_owner "$a/d/q" 'create -o ME a' 'create -o ME b'
check "a transaction times out" is_told 'not known'
kill_hard $owner
check "although it was committed" eventually children /d/q 2
kill -USR2 $relay
check "its nodes end all the same" eventually children /d/q 0
stop_mount "$a"
kill_hard $relay
stop_ensemble
finish
