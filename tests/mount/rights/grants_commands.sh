#!/bin/bash
# A table lists what export, watch and import do with each kind of key in each place. For its own directory, a granted
# key must then get exactly the same output as a key with full access.
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$WORK/m"
m=$WORK/m
mkdir -p "$m"/{team/in/deep,other}
printf 'some\0bytes' >"$m/team/in/file"
ln "$m/team/in/file" "$m/team/in/same"
echo theirs >"$m/other/file"
ln "$m/other/file" "$m/team/in/shared" # The file's first name is outside the key's grant.
echo '{owner}' >"$m/team/in/deep/.pact/children"
mkdir "$m/team/in/deep/job-{seq}" "$m/team/in/{ephemeral}leader"
mkdir -m 700 "$m/team/closed"
echo secret >"$m/team/secret"
chmod 600 "$m/team/secret"
early=$(ctl --json create /other/early x | sed -E 's/.*"zxid":([0-9]*).*/\1/')
grant() { ctl grant --key-out "$WORK/$1.key" "$@" >/dev/null || fail "grant $*"; }
grant reader /team r
grant writer /team rw
grant auditor / r
grant revoked /team rw
ctl revoke revoked
zxid=$(ctl --json create /other/mark x | sed -E 's/.*"zxid":([0-9]*).*/\1/')
echo changed >"$m/team/in/file"
rm "$m/team/in/same"
mkdir "$m/team/gone"
echo lost >"$m/team/gone/file"
lost=$(ctl --json set /other/mark y | sed -E 's/.*"zxid":([0-9]*).*/\1/')
rm -r "$m/team/gone"
cp "$KEYS/mount.key" "$WORK/mount.key"
# with PRINCIPAL ARGUMENT...
with() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$1.key" "${@:2}"; }

export_of() {
    with "$1" export "$2" "$WORK/$1.tar" || return
    with mount export "$2" "$WORK/expected.tar" && cmp "$WORK/$1.tar" "$WORK/expected.tar"
}
past_of() {
    with "$1" export --at "$zxid" "$2" "$WORK/$1.tar" || return
    with mount export --at "$zxid" "$2" "$WORK/expected.tar" && cmp "$WORK/$1.tar" "$WORK/expected.tar"
}
import_of() { # a file with the principal's name
    echo "$1" >"$WORK/$1" && tar -C "$WORK" -cf "$WORK/one.tar" "$1" && with "$1" import "$WORK/one.tar" "$2" || return
    [[ $(with mount get "$2/$1") == "$1" ]] && with mount rm "$2/$1"
}
watch_of() {
    local pid
    : >"$WORK/watching"
    "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$1.key" watch "$2" 2>"$WORK/watching" &
    pid=$!
    eventually says_or_ended "$WORK/watching" "$pid" ^watching
    cat "$WORK/watching"
    kill "$pid" 2>/dev/null
    wait "$pid"
}

declare -A words=([denied]='permission denied' [whole]='does not open the whole tree' [none]='no such znode'
    [key]='does not match, or was revoked')
# does COMMAND PLACE PRINCIPAL EXPECTED
does() {
    local said status=0
    said=$("$1_of" "$3" "$2" 2>&1) || status=$?
    echo "status $status: $said"
    if [[ $4 == yes ]]; then ((status == 0)); else ((status == 1)) && [[ $said == *"${words[$4]}"* ]]; fi
}
principals=(mount auditor writer reader revoked)
while read -r command place expected; do
    read -ra expected <<<"$expected"
    for i in "${!principals[@]}"; do
        check "$command $place: ${principals[i]}: ${expected[i]}" does "$command" "$place" "${principals[i]}" "${expected[i]}"
    done
done <<'TABLE'
export /team/in    yes  yes    yes    yes    key
export /team       yes  yes    yes    yes    key
export /other      yes  yes    denied denied key
export /           yes  yes    whole  whole  key
export /team/none  none none   none   none   key
export /none       none none   denied denied key
past   /team/in    yes  yes    yes    yes    key
past   /team       yes  yes    yes    yes    key
past   /team/in/file yes yes   yes    yes    key
past   /other      yes  yes    denied denied key
past   /           yes  yes    whole  whole  key
past   /team/none  none none   none   none   key
past   /none       none none   denied denied key
watch  /team/in    yes  yes    yes    yes    key
watch  /team       yes  yes    yes    yes    key
watch  /other      yes  yes    denied denied key
watch  /           yes  yes    denied denied key
watch  /team/none  none none   none   none   key
import /team/in    yes  denied yes    denied key
import /team       yes  denied yes    denied key
import /other      yes  denied denied denied key
import /           yes  denied denied denied key
TABLE

echo "# the past"
check "it is another than now" not cmp -s <(with reader export /team/in -) <(with reader export --at "$zxid" /team/in -)
check "what was deleted can be had back" test "$(with reader export --at "$lost" /team/gone - | tar -xO ./file)" = lost
check "it begins with the grant" not with reader export --at "$early" /team -
check "but for who may read all" with auditor export --at "$early" /team -
check "a later zxid is now" cmp <(with reader export --at 0xffffffffffff /team -) <(with reader export /team -)
check "what the log has no more is told" eval '[[ $(with reader export --at -400d /team - 2>&1) == *"does not go back so far: pactctl log shows its first change" ]]'

echo "# what a directory has, from one place to another"
with writer export /team/in "$WORK/in.tar" >/dev/null
check "an archive goes into a new directory" with writer import "$WORK/in.tar" /team/copy
check "and is the same there" cmp <(with reader export /team/copy -) "$WORK/in.tar"
check "what is there is not replaced unasked" not with writer import "$WORK/in.tar" /team/copy
check "but if asked" with writer import -f "$WORK/in.tar" /team/copy
grant user --as 1000:1000 /team r
check "a directory that its user may not read is not left out" does export /team user denied
check "nor is a file said to be empty" not with user get /team/secret

echo "# a key that acts as a user, and opens the root"
grant all --as 1000:1000 / r
check "files that this user may not read stay out of archives" does export / all denied
check "and out of those of the past" does past / all denied
check "and of backups" not with all backup "$WORK/all.backup"
mount_at "$WORK/all" "$SERVERS" -o "key=$WORK/all.key"
check "and of mounts" test "$(stat -c %s "$WORK/all/team/secret")" = 0
check "which have the rest" cmp "$m/team/in/file" "$WORK/all/team/in/file"
stop_mount "$WORK/all"
check "who watches is told of the rest" watch_of all /

echo "# a mount whose key acts as a user"
u=$WORK/u
echo hidden >"$m/other/hidden" && chmod 600 "$m/other/hidden"
echo open >"$m/other/open"
ctl grant user /other r || fail "grant"
mount_at "$u" "$SERVERS" -o "key=$WORK/user.key"
check "shows what that user may read" test "$(<"$u/other/open")" = open
check "root reads no more through it" not cat "$u/other/hidden"
check "the content does not come to this host" test "$(stat -c %s "$u/other/hidden")" = 0
check "an archive is not made without it" does export /other user denied
chmod 644 "$m/other/hidden"
check "until its mode lets others read" eventually eval '[[ $(cat "$u/other/hidden") == hidden ]]'
mkdir -m 700 "$m/closed" && echo x >"$m/closed/file"
ctl grant user /closed r || fail "grant"
check "a directory that it was granted and may not read stops nobody" ctl get /closed/file
check "and shows nothing" test -z "$(ls -A "$u/closed" 2>/dev/null)"
chmod 755 "$m/closed"
check "until it may be read" eventually eval '[[ $(cat "$u/closed/file") == x ]]'
stop_mount "$u"

echo "# changes"
pids=()
for who in mount reader; do
    "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$who.key" watch -r /team >"$WORK/$who.events" 2>"$WORK/$who.watching" &
    pids+=($!)
    eventually grep -q ^watching "$WORK/$who.watching"
done
has() { grep -qx "$2" "$WORK/$1.events"; }
mkdir "$m/team/a" "$m/other/unseen"
echo one >"$m/team/a/file"
ln "$m/team/a/file" "$m/team/again"
mv "$m/team/a" "$m/team/b"
chmod 600 "$m/team/b/file"
printf 'create /team/c\ncreate /team/c/d x\nset /team/c/d y\nset /team/again z\n' | ctl txn - >/dev/null
mv "$m/team/again" "$m/team/c/d"
rm -r "$m/team/b"
mkdir "$m/team/end"
check "both are told to the end" eventually eval 'has mount "created /team/end" && has reader "created /team/end"'
check "the same lines" diff "$WORK/mount.events" "$WORK/reader.events"
mkdir -p "$m/other/tree/in"
mv "$m/other/tree" "$m/team/tree"
check "what moves in is created" eventually has reader 'created /team/tree/in'
mv "$m/team/tree" "$m/other/tree"
check "what moves out is deleted" eventually has reader 'deleted /team/tree'
check "who sees both ends sees a rename" has mount 'renamed /team/tree -> /other/tree'
check "nothing of what is elsewhere" not grep -q other "$WORK/reader.events"
ctl grant reader /other r
ctl revoke reader /team
status=0
wait "${pids[1]}" || status=$?
check "a right that ends is the end: status 1 (is $status)" test "$status" = 1
check "and it says so" grep -qx 'pactctl: /team is gone' "$WORK/reader.watching"
kill "${pids[0]}"
wait "${pids[0]}"
stop_mount "$m"
finish
