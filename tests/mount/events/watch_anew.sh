#!/bin/bash
# pactctl watch with a granted key prints each change that it missed while its replica was away, as it does with a full
# key. If the replica no longer has the changes, pactctl prints the difference, and warns that changes may be missing.
# Label: reloading delays
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
start_mount_on 1 "$WORK/m"
t=$WORK/m/team
mkdir -p "$t"/{old,gone,in}
echo 1 >"$t/file"
ctl grant --key-out "$WORK/reader.key" reader /team r >/dev/null || fail "grant"
cp "$KEYS/mount.key" "$WORK/mount.key"

# begin NAME KEY ARGUMENT...: starts a watcher that knows only the third replica
PIDS=()
begin() {
    "$PACT_BIN/pactctl" -s "127.0.0.1:${CLIENT_PORTS[3]}" -k "$WORK/$2.key" watch "${@:3}" >"$WORK/$1.events" 2>"$WORK/$1.said" &
    PIDS+=($!)
    eventually grep -q ^watching "$WORK/$1.said"
}
begin all mount -r /team
begin team reader -r /team
begin names reader /team

# while_away COMMAND NAME: runs the command while that replica is stopped, and then creates a directory
while_away() {
    local name
    stop_replica 3
    eventually leader || fail "nobody leads"
    eval "$1" >/dev/null || fail "$1"
    mkdir "$t/$2"
    start_replica 3
    for name in all team names; do
        check "$2: $name is told the last change" eventually grep -qx "created /team/$2" "$WORK/$name.events"
    done
}
# told NAME: prints that watcher's lines since the last call
declare -A SEEN=()
told() {
    tail -n "+$((${SEEN[$1]:-0} + 1))" "$WORK/$1.events"
    SEEN[$1]=$(wc -l <"$WORK/$1.events")
}
is_told() { # NAME LINES
    local text
    told "$1" >"$WORK/told"
    text=$(<"$WORK/told")
    check "$1 is told what it has missed, in order" test "$text" == "$2" || sed 's/^/#   got: /' "$WORK/told"
}
says_more() { grep -c 'names have come and gone' "$WORK/$1.said"; }

# shellcheck disable=SC2016  # for `eval`
while_away 'mv "$t/old" "$t/new" && rmdir "$t/gone" && mkdir "$t/made" && ctl create /team/made/file x &&
    echo 2 >"$t/file" && echo 3 >"$t/file"' one
is_told team "renamed /team/old -> /team/new
deleted /team/gone
created /team/made
created /team/made/file
changed /team/file
changed /team/file
created /team/one"
is_told names "renamed /team/old -> /team/new
deleted /team/gone
created /team/made
changed /team/file
changed /team/file
created /team/one"
is_told all "renamed /team/old -> /team/new
deleted /team/gone
created /team/made
created /team/made/file
changed /team/file
changed /team/file
created /team/one"
check "there was no more" test "$(says_more team) $(says_more names) $(says_more all)" = '0 0 0'

# shellcheck disable=SC2016
while_away 'mkdir "$t/in/comes" && rmdir "$t/in/comes"' two
for name in team all; do
    is_told $name "created /team/in/comes
deleted /team/in/comes
created /team/two"
done
check "a name that came and went is no reason to say more" test "$(says_more team) $(says_more names) $(says_more all)" = '0 0 0'

# Makes so many changes elsewhere that the replica forgets the earlier ones. Each transaction has 1,024 changes.
forget() {
    local i
    for i in {1..512}; do printf 'create /other/%s\nrm /other/%s\n' "$i" "$i"; done >"$WORK/many"
    for i in {1..65}; do ctl txn "$WORK/many" || return; done
}
mkdir "$WORK/m/other"
expect_backlog
# shellcheck disable=SC2016
while_away 'mkdir "$t/in/comes" && rmdir "$t/in/comes" && forget' three
is_told team "created /team/three"
check "a watcher of the whole directory hears that there was more" eventually says_more team
check "a watcher of other names does not" test "$(says_more names)" = 0
# shellcheck disable=SC2016
while_away 'mkdir "$t/comes" && rmdir "$t/comes" && forget' four
check "a watcher of these names hears that there was more" eventually says_more names
has_said_each_gap() { [[ "$(says_more team) $(says_more names) $(says_more all)" == '2 1 2' ]]; }
check "each watcher says so once for each gap" eventually has_said_each_gap

kill "${PIDS[@]}"
for pid in "${PIDS[@]}"; do ended "$pid" "a watcher"; done
stop_mount "$WORK/m"
stop_ensemble
finish
