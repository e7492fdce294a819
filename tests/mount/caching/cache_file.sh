#!/bin/bash
# With `-o cache=FILE` a mount starts from its saved copy while no replica answers, and goes on with the real tree when one
# does. A damaged or foreign copy is never served.
# This test runs without reloads, because it stops the replicas by itself, and a reload needs a majority.
# Label: default delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"
KEYS=$WORK/keys FILE=$WORK/saved/all
kept=keep=/team/conf,keep=/team/later

answers() { [[ $("$PACT_TESTS/op" "${@:2}") == "$1" ]]; }
has() { [[ $(<"$1") == "$2" ]]; }
saved() { grep -qa "$1" "${2:-$FILE}"; }
serves_copy() { value_of "$1/.pact/session" cache_age_ms; }
aged() { serves_copy "$B" && ((VALUE >= $1 && VALUE < $1 + 600000)); }
describe() { (cd "$1" && find . -name owned -prune -o -printf '%p %y %m %U %n %i %T@ %l\n' -type f -exec md5sum {} + | sort); }
same_as_before() { diff "$WORK/described" <(describe "$1"); }
heard() { awk '{ print $3, $5 }' "$WORK/events" | grep -qx "$1"; }
# refused REASON OPTIONS [SERVERS]: the start says why the file is not used, and does not serve a tree
refused() {
    local pid
    : >"$WORK/refused"
    "$PACT_BIN/pactfs" -f "${3:-$SERVERS}" "$B" -o "key=$KEYS/mount.key,$kept,wait,$2" 2>"$WORK/refused" &
    pid=$!
    eventually grep -q 'not used\|serves the copy' "$WORK/refused"
    kill "$pid" && wait "$pid"
    cat "$WORK/refused"
    grep -q "is not used: .*$1" "$WORK/refused" && ! grep -q 'the mount answers' "$WORK/refused"
}
fails_with() { [[ $(! "$PACT_BIN/pactfs" "$SERVERS" "$B" -o "$kept,$2" 2>&1) == *"$1"* ]]; }

"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
"$PACT_BIN/pactctl" keygen "$WORK/other-keys" >/dev/null
start_ensemble 1
start_mount "$A" -o session_timeout=300s
mkdir -p "$A"/team/{conf/deep/er,other} "$A/away" "$WORK/saved"
conf=$A/team/conf
for name in changed removed moved deep/er/file; do echo "$name" >"$conf/$name"; done
head -c 5000000 /dev/urandom >"$conf/large"
echo linked >"$A/away/first" && ln "$A/away/first" "$conf/linked" && ln "$A/away/first" "$A/team/other/third"
ln -s deep/er/file "$conf/symlink"
setfattr -n user.note -v noted "$conf/changed"
chown 7:8 "$conf/moved" && chmod 640 "$conf/moved"
echo unkept-content >"$A/team/other/file"
echo ephemeral-content >"$conf/{ephemeral}owned"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null || fail "no grant"

echo "# saving"
start_mount "$B" -o "cache=$FILE,$kept"
start_mount "$WORK/team" -o "cache=$WORK/saved/team,key=$WORK/team.key,root=/team,keep=/conf"
check "a mount whose replica answers shows the real tree" has "$B/team/conf/owned" ephemeral-content
check "the file is written" eventually saved deep/er/file
check "only its owner can read it" test "$(stat -c %a "$FILE")" = 600
cat "$B/team/other/file" >/dev/null
mkdir -p "$A/away/new/below" && echo moved-in >"$A/away/new/below/file" && mv "$A/away/new" "$A/team/later"
check "a directory that comes to a kept path is saved" eventually saved moved-in
echo last-change >"$conf/last" && sync "$B" "$WORK/team"
describe "$conf" >"$WORK/described"
eventually saved last-change "$WORK/saved/team" || fail "the granted key's file is not written"
stop_mount "$B"
stop_mount "$WORK/team"
check "the last change is saved at the unmount" saved last-change
check "the file has no ephemeral" not saved ephemeral-content
check "the file has nothing that is only in use" not saved unkept-content
echo new >"$conf/changed" && rm "$conf/removed" && mv "$conf/moved" "$conf/renamed" && echo made >"$conf/made"
kill_replica 1

echo "# copies that are not served"
cp -p "$FILE" "$WORK/whole"
size=$(stat -c %s "$FILE")
for at in 0 20 50 $((size / 2)) $((size - 1)); do
    python3 -c 'import sys; b = bytearray(open(sys.argv[1], "rb").read()); b[int(sys.argv[2])] ^= 1; sys.stdout.buffer.write(b)' \
        "$WORK/whole" "$at" >"$FILE"
    check "a flipped bit at byte $at" refused damaged "cache=$FILE"
done
for len in 0 30 $((size - 1)); do
    head -c "$len" "$WORK/whole" >"$FILE"
    check "a file that is cut to $len bytes" refused damaged "cache=$FILE"
done
cp -p "$WORK/whole" "$FILE"
check "a missing file" refused 'No such file' "cache=$WORK/saved/new/none"
check "another cluster's key" refused 'another key' "cache=$FILE,key=$WORK/other-keys/mount.key"
check "another key of the same cluster" refused 'another key' "cache=$FILE,key=$WORK/team.key"
check "other servers" refused 'other servers' "cache=$FILE" "127.0.0.1:$(free_ports 1)"
check "another root" refused 'another root' "cache=$FILE,root=/team"
chown 7 "$FILE"
check "another user's file" refused 'another user' "cache=$FILE"
chown 0 "$FILE"
check "a directory is no file to save to" fails_with 'not a regular file' "cache=$WORK/saved"
check "the file cannot lie in the mount" fails_with 'outside the mount' "cache=$B/file"

echo "# an outage"
touch -d '1 hour ago' "$FILE"
start_mount "$B" -o "cache=$FILE,$kept,wait"
start_mount "$WORK/team" -o "cache=$WORK/saved/team,key=$WORK/team.key,root=/team,keep=/conf,consistency=open,memory=1K"
cp -p "$FILE" "$WORK/saved/versions"
start_mount "$WORK/versions" -o "cache=$WORK/saved/versions,$kept,ro,versions"
check "a mount with versions serves its copy" has "$WORK/versions/team/conf/changed" changed
check "a change is refused at once" answers EROFS mkdir "$B/team/conf/refused"
check "so is a lock" grep -q 'Read-only' <(flock -n "$B/team/conf/changed" true 2>&1)
check "so is an open for writing" answers EROFS openw "$B/team/conf/changed"
check "the copy has all names, content and attributes" same_as_before "$B/team/conf"
check "so has the copy of a granted key with a root of its own" same_as_before "$WORK/team/conf"
check "it has extended attributes" test "$(getfattr --only-values -n user.note "$B/team/conf/changed" 2>/dev/null)" = noted
check "it has the second kept path" has "$B/team/later/below/file" moved-in
check "it has no ephemeral" answers ENOENT stat "$B/team/conf/owned"
check "what is not kept times out, and is not missing" answers ETIMEDOUT open "$B/team/other/file"
check ".pact/session shows the copy's age" aged 3600000
exec 7<"$B/team/conf/changed"
if needs resent_calls; then
    kill -9 "$(worker_of "$(mount_pid "$B")")"
    check "a new worker goes on with the copy" timeout 60 cat "$B/team/conf/removed"
    eventually grep -q 'a new worker goes on' "$B.log" || fail "the new worker does not start"
fi
check "the file is left as it was" cmp "$FILE" "$WORK/whole"

echo "# a replica is back"
watch "$B/team/conf"
start_replica 1 7<&-
check "the age is gone" eventually not serves_copy "$B"
for event in 'CLOSE_WRITE changed' 'DELETE removed' 'MOVED_TO renamed' 'CREATE made' 'CREATE owned'; do
    check "the difference is announced: $event" eventually heard "$event"
done
eventually settled || fail "the events do not end"
end_watch
check "nothing else is announced" test "$(awk '$3 ~ /CREATE|DELETE|MOVED|MODIFY/ && $5 !~ /^(changed|removed|moved|renamed|made|owned)$/' "$WORK/events")" = ''
check "the mount with versions follows" eventually has "$WORK/versions/team/conf/changed" new
stop_mount "$WORK/versions"
python3 -c 'import os; os.pread(7, 1, 0)'
check "an open descriptor moves on when it reads the beginning again" test "$(cat <&7)" = new
exec 7<&-
check "what is not kept can be read" has "$B/team/other/file" unkept-content
check "changes are accepted" eventually tee "$B/team/conf/last" <<<written-after
check "the file follows again" eventually saved written-after
eventually not serves_copy "$WORK/team" || fail "the granted key's mount stays with its copy"
ctl revoke team >/dev/null || fail "no revocation"
check "the file of a revoked key is removed" eventually test ! -e "$WORK/saved/team"
umount "$WORK/team"
stop_mount "$B"
stop_mount "$A"

echo "# a replica that hangs, and another cluster at its address"
freeze "${REPLICA_PIDS[1]}"
start_mount "$B" -o "cache=$FILE,$kept"
check "the copy is served if a replica listens but does not answer" serves_copy "$B"
cp -p "$FILE" "$WORK/whole"
kill_replica 1
rm -r "$WORK/data-1"
start_replica 1
check "the copy does not go on with another cluster" eventually grep -q 'no replica takes this mount' "$B.log"
check "its file is removed" eventually test ! -e "$FILE"
stop_mount "$B"
cp -p "$WORK/whole" "$FILE"
start_mount "$B" -o "cache=$FILE,$kept"
check "a start that the other cluster answers shows that cluster" answers ENOENT stat "$B/team"
check "the file is replaced" eventually not saved written-after
stop_mount "$B"
stop_ensemble

echo "# a replica that has started without a majority"
rm -r "$WORK/data-1"
start_ensemble 3
ctl create /kept without-majority >/dev/null || fail "nothing is created"
start_mount "$B" -o "cache=$FILE,keep=/"
eventually saved without-majority || fail "the file is not written"
stop_mount "$B"
kill_replica 1
kill_replica 2
kill_replica 3
start_replica 1
start_mount "$B" -o "cache=$FILE,keep=/"
check "the mount serves the tree" has "$B/kept" without-majority
start_replica 2
check "it accepts changes when there is a leader" eventually mkdir "$B/made"
stop_mount "$B"
stop_ensemble
finish
