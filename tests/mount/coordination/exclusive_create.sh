#!/bin/bash
# A new file is hidden from other hosts until its first commit. A host that has got EEXIST for that file must find it all the
# same, with the content of that commit.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

a=$WORK/a b=$WORK/b
create() { (set -C && : >"$1"); }
make_directory() { mkdir "$1"; }
make_symlink() { ln -sT target "$1"; }
make_link() { ln -T "${1%/*}/old" "$1"; }
move() { python3 -c 'import ctypes, os, sys
NO_REPLACE, HERE = 1, -100
libc = ctypes.CDLL(None, use_errno=True)
sys.exit(libc.renameat2(HERE, os.fsencode(sys.argv[1]), HERE, os.fsencode(sys.argv[2]), NO_REPLACE) and os.strerror(ctypes.get_errno()))
' "${1%/*}/old" "$1"; }
loses() { [[ $(! "$@" 2>&1) == *@(exists|existing)* ]]; }

# The winner keeps its file open until `finish_winner`, because the mount commits only once an hour.
begin_winner() {
    coproc WINNER { exec python3 -uc 'import os, sys
os.write(os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_EXCL), b"winner")
print()
input()' "$a/$1"; }
    read -r -u "${WINNER[0]}" || fail "the winner cannot create $1"
}
finish_winner() {
    local pid=$WINNER_PID
    echo >&"${WINNER[1]}"
    wait "$pid"
}
finds() { # NAME
    cat "$b/$1" >"$WORK/read" &
    local reader=$!
    eventually waits_or_has_exited "$reader"
    finish_winner
    wait "$reader" && [[ $(<"$WORK/read") == winner ]]
}

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$a" -o commit=1h
mkdir "$a/team"
echo old >"$a/team/old"
start_mount "$b"
for call in create make_directory make_symlink make_link move; do
    begin_winner "team/$call"
    sync "$b"
    check "before a conflict, the file is hidden" not stat "$b/team/$call"
    check "$call fails with EEXIST" loses $call "$b/team/$call"
    check "  and does so again without a wait" loses $call "$b/team/$call"
    check "  and then a reader gets the first commit" finds "team/$call"
done

begin_winner team/slow
loses create "$b/team/slow" || fail "both hosts have created the file"
check "a lookup does not wait for ever, and does not deny the file" grep 'timed out' <(stat "$b/team/slow" 2>&1)
check "a reload succeeds" "$PACT_BIN/pactfs" --reload "$b"
check "  and keeps the conflict" finds team/slow

begin_winner team/removed
loses create "$b/team/removed" || fail "both hosts have created the file"
stat "$b/team/removed" 2>"$WORK/error" &
eventually waits_or_has_exited $!
looker=$!
rm "$a/team/removed"
wait $looker
check "the wait ends if the winner removes its file" grep 'No such file' "$WORK/error"
finish_winner

stop_mount "$b"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null
KEYS='' start_mount "$b" -o "key=$WORK/team.key,consistency=open"
begin_winner team/granted
check "a mount with a granted key gets EEXIST" loses create "$b/team/granted"
check "  and finds the file too" finds team/granted
finish
