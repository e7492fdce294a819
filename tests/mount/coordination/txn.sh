#!/bin/bash
# DIR/.pact/txn commits the lines of `pactctl txn` with the rights of the caller, and never leaves DIR.
# Label: default essential reloading delays
# shellcheck disable=SC2016  # What is given to `bash -c` expands there.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
a=$WORK/a b=$WORK/b here=$(realpath "$(dirname "$0")")
chmod 755 "$WORK"
cd "$WORK" || exit
# shellcheck source=tests/mount/coordination/txn.common
. "$here/txn.common"
has() { [[ $(<"$1") == "$2" ]]; }

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
start_mount "$a" -o session_timeout=60s,op_timeout=60s
start_mount "$b" -o session_timeout=60s,op_timeout=60s,memory=1M
mkdir -p "$b/d/deep/er"
echo outside >"$b/outside"
sync "$a"

echo "# results"
check "two files are made" commits "$a/d" 'create one 1' '# a comment' 'create /deep/er/two "2 2"'
check "the result has the zxid" grep -qx '2 done at zxid 0x[0-9a-f]*' result
check "this mount shows them at once" has "$a/d/deep/er/two" '2 2'
check "sequential entries" commits "$a/d" 'create -s job- x' 'create q' 'create -s q/ y' 'create -s q/ z' 'check one'
check "are named" test "$(tail -n +2 result | xargs)" = '/job-0000000000 /q/0000000000 /q/0000000001'
check "a failed condition names its line" refuses '^line 3: the version' "$a/d" 'set one 9' '' 'check --if-version 7 one'
check "so does a bad line" refuses '^line 2: move is none of' "$a/d" 'set one 9' 'move one two'
check "and too many lines" refuses '^line 1025: more than' "$a/d" "$(yes 'set one 9' | head -1025)"
check "and too much text" refuses '^line 2: larger' "$a/d" 'set one 9' "#$(printf '%9000000d' 0)"
ctl limits file=1M >/dev/null
check "and too much data" refuses '^line 2: larger' "$a/d" 'set one 9' "create x $(printf '%02000000d' 0)" 'set one 8'
check "a token is refused" refuses 'cannot have a token' "$a/d" 'create job-{seq} x'
check "an open that cannot read is refused" not sh -c 'echo "set one 9" >"$0/.pact/txn"' "$a/d"
echo 'set one 9' 1<>"$a/d/.pact/txn"
{ sh -c 'echo "set one 9"; kill -9 $$' >&3; cat <&3; } 3<>"$a/d/.pact/txn" >result 2>&1
check "a killed writer's text is refused" grep -q 'the writer was killed' result
check "none of these has changed anything" has "$a/d/one" 1
check "one descriptor serves several transactions, also with a seek" python3 -c 'import sys
with open(sys.argv[1], "r+") as txn:
    for seeks in False, True, False:
        print("set one 1\r", file=txn, flush=True)
        seeks and txn.seek(0)
        assert txn.read().startswith("1 done")' "$a/d/.pact/txn"

echo "# events, caches and the log"
inotifywait -m --format '%e %f' "$a/d" >events 2>&1 &
watcher=$!
eventually grep -q established events
stat "$a/d/job-0000000000" >/dev/null
commits "$a/d" 'rm job-0000000000' 'create new x' 'set one longer' >/dev/null
check "a removed name is gone at once" test ! -e "$a/d/job-0000000000"
check "and the size is new" test "$(stat -c %s "$a/d/one")" = 6
for event in 'DELETE job-0000000000' 'CREATE new' 'CLOSE_WRITE,CLOSE one'; do
    check "the caller's own host gets $event" eventually grep -qx "$event" events
done
kill_hard $watcher
check "the audit log names the caller" grep -qw cat <(ctl log /d/new)

echo "# the directory is a border"
ln -s .. "$a/d/up"
ln -s ../outside "$a/d/link"
for line in 'set ../outside x' 'set up/outside x' 'set link x' 'set deep/../../outside x' 'rm /' 'create .pact' 'set .pact/data x'; do
    check "$line" refuses '^line 1' "$a/d" "$line"
done
check "the file outside is as it was" has "$a/outside" outside
caller=(unshare --mount sh -c 'mount --bind -o ro "$0" "$0" && exec "$@"' "$a/d/deep")
check "a read-only mount inside protects its files" refuses 'another mount' "$a/d" 'set deep/er/two x'
check "and cannot be removed" refuses 'another mount' "$a/d" 'rm deep'
caller=()
mount --bind "$a/d/one" "$a/d/new"
check "nor can a mount point in the mount's own namespace" refuses 'another mount' "$a/d" 'rm new'
umount "$a/d/new"
echo 'nodes 2' >"$a/d/q/.pact/quota"
check "a quota applies" refuses '^line 1: over a quota' "$a/d" 'create q/third x'
echo '{ttl=1h}' >"$a/d/deep/.pact/children"
commits "$a/d" 'create deep/brief' >/dev/null
check "and so do the defaults of a directory" grep -qx 'ttl_ms 3600000' "$a/d/deep/brief/.pact/stat"
start_mount "$WORK/c" -o ro
check "a read-only mount refuses" not commits "$WORK/c/d" 'set one x'
stop_mount "$WORK/c"
{ ctl grant --key-out team.key team /d r && ctl grant team /d/deep rw; } >/dev/null || fail "no grant"
KEYS='' start_mount "$WORK/c" -o "key=$WORK/team.key,root=/d"
check "a granted key writes below root=" commits "$WORK/c" 'set /deep/er/two 3'
check "but only in its grant" refuses '^line 2: permission' "$WORK/c" 'set deep/er/two 4' 'set one 4'
stop_mount "$WORK/c"

echo "# a user"
mkdir -m 3777 "$a/d/shared"
mkdir -m 700 "$a/d/private"
install -m 666 /dev/null "$a/d/private/open"
install -m 4777 /dev/null "$a/d/shared/roots"
ln "$a/d/one" "$a/d/shared/hard"
caller=(setpriv --reuid 1234 --regid 1234 --clear-groups sh -c 'umask 027 && exec "$@"' -)
for line in 'set one x' 'set shared/hard x' 'create mine x' 'rm one' 'set private/open x' 'check private/open' 'rm shared/roots' 'set / x'; do
    check "may not $line" refuses '^line 1: .*permi' "$a/d" "$line"
done
check "gets no missing file" refuses '^line 1: no such' "$a/d" 'set shared/none/x x'
check "may use what is open to all" commits "$a/d" 'create shared/d' 'create shared/d/f x' 'set shared/d/f y' 'set shared/roots x'
check "with the usual owners and modes" test "$(stat -c %u:%g:%a "$a"/d/shared/{d,d/f,roots} | xargs)" = '1234:0:2750 1234:0:640 0:0:777'
check "and may replace its own" commits "$a/d/shared" 'rm d/f' 'rm d' 'create d x'
check "cannot use another user's descriptor" not sh -c 'echo "set one x" >&3; "$@" cat <&3' - "${caller[@]}" 3<>"$a/d/.pact/txn"
caller=()

echo "# a fence, and a new worker"
mkfifo gate
setsid -w bash -c 'mkdir "$0/{owner=$$}place"; exec 3<>"$0/.pact/txn"
    { echo "set one x" >&3; echo >gate; read -r <gate; cat <&3; } >result 2>&1 & read -r <gate' "$a/d"
eventually test ! -e "$a/d/place"
echo >gate
check "a fenced process commits nothing" eventually grep -q 'session has expired; nothing' result
if needs resent_calls; then
    exec 3<>"$a/d/.pact/txn"
    echo 'check missing' >&3
    kill -9 "$(worker_of "$(mount_pid "$a")")"
    eventually grep -q 'new worker' "$a.log"
    check "the rest of a lost text is refused" not sh -c 'echo "set one x" >&3'
    check "and the read fails" not cat <&3
    exec 3>&-
fi
check "the file is unchanged" has "$a/d/one" longer

echo "# 16 shells count on two mounts, while the leader is killed"
commits "$a/d" 'create counter 0' >/dev/null
sync "$b"
count() { # DIRECTORY: the counter's version equals its value
    local steps=0 value answer
    while ((steps < 100)); do
        value=$(<"$1/counter") answer=''
        { echo "set --if-version $value counter $((value + 1))" >&3 && read -r answer <&3; } 3<>"$1/.pact/txn"
        [[ $answer != *'not known'* ]] || return 1
        [[ $answer != '1 done'* ]] || ((++steps))
    done
}
has_passed() { (($(<"$a/d/counter") > $1)); }
shells=()
for mount in "$a"{,,,,,,,} "$b"{,,,,,,,}; do
    count "$mount/d" &
    shells+=($!)
done
for mark in 200 800; do
    PATIENCE=300 eventually has_passed $mark || fail "the counter does not pass $mark"
    killed=$(leader)
    kill_replica "$killed"
    start_replica "$killed"
done
for shell in "${shells[@]}"; do ended "$shell" "a shell"; done
sync "$a"
check "the counter is 1600" has "$a/d/counter" 1600
stop_mount "$a"
stop_mount "$b"
stop_ensemble
finish
