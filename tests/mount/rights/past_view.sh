#!/bin/bash
# The present permissions of a past come from the mount's view, without a round trip. A user without the rights still
# reads nothing: when the view has the change, when it lacks the directory, when it is older than the past, and when it
# lags on a mount that promises fresh reads. The mount fetches the past over a second connection, which is held apart.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys W=$WORK/writer R=$WORK/reader
chmod 755 "$WORK"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$W"

user() { setpriv --reuid 1234 --regid 1234 --clear-groups "$@"; }
now() { ctl digest | cut -d' ' -f1; }
past() { echo "$R/$top/.pact/at/$moment"; }
reads() { [[ $(user cat "$(past)/d/f") == old ]]; }
is_denied() { [[ $(user cat "$(past)/d/f" 2>&1) == *'Permission denied' ]]; }
compares() { user diff -r "$R/$top" "$(past)"; }
tell_link() { # SIGNAL WORD
    kill "-$1" "$link"
    eventually grep -q "$2" "$WORK/link" || fail "the link is not $2"
}

make_tree() { # NAME
    top=t/$1
    mkdir -p "$W/$top/d"
    echo old >"$W/$top/d/f"
    moment=$(now)
}
start_reader() { # [OPTION...]
    : >"$WORK/link"
    python3 "$(dirname "$0")/../support/slow_link.py" "${SERVERS##*:}" 1000000000 >>"$WORK/link" &
    link=$!
    eventually test -s "$WORK/link" || fail "the link does not start"
    mount_at "$R" "127.0.0.1:$(<"$WORK/link")" "$@"
}
stop_reader() {
    kill "$link"
    stop_mount "$R"
}

mkdir -p "$W/t/safe"
chmod 700 "$W/t/safe"
ctl grant --key-out "$WORK/limited.key" limited /t r >/dev/null || fail "grant"

for key in "$KEYS/mount.key" "$WORK/limited.key"; do
    name=${key##*/}
    make_tree "$name"
    start_reader -o "key=$key"
    tell_link HUP split
    check "$name: the user compares the past with the present" compares
    tell_link USR1 held
    check "$name: and does so again without an answer from a replica" eventually compares
    kill -USR2 "$link"
    for closed in d/f d; do
        chmod o-rx "$W/$top/$closed" && sync "$R"
        check "$name: another host closes $closed, and so its past" is_denied
        chmod o+rx "$W/$top/$closed" && sync "$R"
        check "$name: and opens it again" reads
    done
    mv "$W/$top/d/f" "$W/t/safe/$name" && sync "$R"
    check "$name: the file has moved into a closed directory that the mount has not listed" is_denied
    stop_reader
done

# The first subdirectory uses up what a listing brings along, so the reader's view lacks the names of d.
mkdir -p "$W/t/unlisted/ballast"
for i in {1..20}; do printf %4000d "$i" >"$W/t/unlisted/ballast/$i"; done
make_tree unlisted
echo new >"$W/$top/d/new" && chmod 600 "$W/$top/d/new" && mv "$W/$top/d/new" "$W/$top/d/f"
start_reader
check "a closed file has taken the name in a directory that the mount has not listed" is_denied
stop_reader

make_tree older
start_reader
ls -l "$R/$top/d" >/dev/null
tell_link USR1 held
tell_link HUP split
touch "$W/$top/d/f"
moment=$(now)
chmod 600 "$W/$top/d/f"
check "a view that is older than the past does not open it" is_denied
stop_reader

make_tree fresh
start_reader -o consistency=open
ls -l "$R/$top/d" >/dev/null
tell_link USR1 held
tell_link HUP split
chmod 600 "$W/$top/d/f"
check "nor does a view that lags with consistency=open" is_denied
stop_reader

stop_mount "$W"
stop_ensemble
finish
