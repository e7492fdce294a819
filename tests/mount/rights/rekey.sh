#!/bin/bash
# Keys change while everything runs. A mount continues with the new key in its file, and keeps its session, locks and
# open files. So do a mount's next worker and a pactctl that holds a lock.
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
GAP_US=$(limit 1000000 5000000)

# with KEY ARGUMENT...: pactctl with another key
with() {
    local key=$1
    shift
    "$PACT_BIN/pactctl" -s "$SERVERS" -k "$key" "$@"
}
session_of() { sed -n 's/^session //p' "$1/.pact/session"; }
longest_us() { sed -nE 's/.* max ([0-9]+) failed 0$/\1/p' "$1"; }

# Changes a key as an operator does: it replaces the key file on the host, and then ends the old key.
rekey() { # NAME FILE
    cp "$2" "$WORK/old.key"
    ctl rekey --key-out "$2.new" "$1" && mv "$2.new" "$2" && ctl rekey --end-old "$1"
}

start_ensemble 1
start_mount "$WORK/mnt"
mkdir "$WORK/mnt/team"

echo "# a mount with a lock and an open file"
ctl grant --key-out "$WORK/team.key" team /team rw || fail "no key"
start_mount "$WORK/team" -o "key=$WORK/team.key,root=/team"
session=$(session_of "$WORK/team")
[[ $session ]] || fail "it has no session"
exec 8>"$WORK/team/lock" 9>"$WORK/team/open"
flock 8
echo before >&9
mkdir "$WORK/team/paced"
"$PACT_TESTS/pace" "$WORK/team/paced" >"$WORK/pace" &
pace=$!
"$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/team.key" lock /team/tool sh -c "touch '$WORK/held'; exec sleep 1000" 2>"$WORK/tool.log" &
tool=$!
eventually test -e "$WORK/held" || fail "pactctl gets no lock"

check "another key takes the place of the first" rekey team "$WORK/team.key"
check "which opens nothing any more" not with "$WORK/old.key" status
check "writes go on" eventually test "$WORK/team/paced/0" -nt "$WORK/old.key"
check "also to the open file" sh -c "echo after >&9"
check "where others see it" eventually grep -q after "$WORK/mnt/team/open"
check "the session is the same" test "$(session_of "$WORK/team")" == "$session"
check "the lock is held" not flock -n "$WORK/mnt/team/lock" true
check "and so is that of pactctl" not flock -n "$WORK/mnt/team/tool" true
kill "$pace"
wait "$pace"
check "no write failed" test -n "$(longest_us "$WORK/pace")"
timed check "no write waited long: $(<"$WORK/pace")" test "$(longest_us "$WORK/pace")" -lt "$GAP_US"

echo "# the next worker, and a key that comes late"
if needs resent_calls; then
    kill_hard "$(worker_of "$(mount_pid "$WORK/team")")" # the supervisor began with the first key
    check "a new worker has the new key" touch "$WORK/team/new"
    check "the session is the same" test "$(session_of "$WORK/team")" == "$session"
    check "the lock is held" not flock -n "$WORK/mnt/team/lock" true
fi
check "another key is made" ctl rekey --key-out "$WORK/team.key.new" team
check "the old one ends too early" ctl rekey --end-old team
check "the mount says so" eventually grep -q 'no replica takes this mount' "$WORK/team.log"
mv "$WORK/team.key.new" "$WORK/team.key"
check "it goes on when its key is there" eventually touch "$WORK/team/late"
check "the session is the same" test "$(session_of "$WORK/team")" == "$session"
exec 8>&- 9>&-
kill "$tool"
wait "$tool"
finish
