#!/bin/bash
# pactctl edit writes the edited text back unless the znode has changed meanwhile. Otherwise it keeps the text in a
# file, and prints the file's path.
. "$(dirname "$0")/../support/pactctl.common"
start_pactd
mkdir "$WORK/tmp"
export TMPDIR=$WORK/tmp VISUAL='' EDITOR

# edits STATUS EDITOR PATH: pactctl edit exits with STATUS. The editor gets the file as its last argument.
edits() {
    EDITOR=$2
    status_is "$1" ctl edit "$3"
}
nothing_left() { [[ -z $(ls "$WORK/tmp") ]]; }
kept() { cat "$WORK"/tmp/pactctl-*/"$1"; }

ctl create '/a b.conf' $'one\ntwo\n' >/dev/null
edits 0 "sed -i s/one/1/" '/a b.conf'
gives "written back" $'1\ntwo' ctl get '/a b.conf'
check "  no copy is left" nothing_left
edits 0 true '/a b.conf'
gives "nothing changed" "pactctl: /a b.conf: not changed" cat "$WORK/out"
check "  nothing is written" grep -qx 'version  *1' <(ctl stat '/a b.conf')
VISUAL="sed -i s/two/2/" edits 0 false '/a b.conf'
gives "VISUAL goes first" $'1\n2' ctl get '/a b.conf'
EDITOR="sed -i s/2/3/"
check "as JSON" grep -qE '^\{"path":"/a b.conf","zxid":[0-9]+\}$' <(ctl --json edit '/a b.conf')
ctl create /number 5 >/dev/null
edits 0 "echo 6 >" /number
check "no newline where there was none" cmp <(printf 6) <(ctl get /number)
ctl create /dir >/dev/null
edits 0 "echo x >" /dir
gives "a directory's data" x ctl get /dir

echo "# it cannot be written back"
edits 1 "${PACT_BIN@Q}/pactctl -s $SERVERS set /number 7; echo 8 >" /number
check "another has changed it" grep -qx 'pactctl: /number: another has changed it meanwhile' "$WORK/out"
gives "  which stays" 7 ctl get /number
gives "  and so does the text" 8 kept number
check "  in the place that is told" grep -qx "pactctl: what you have written is in $(echo "$WORK"/tmp/*/number)" "$WORK/out"
rm -r "$WORK"/tmp/*
edits 1 "${PACT_BIN@Q}/pactctl -s $SERVERS rm /number; ${PACT_BIN@Q}/pactctl -s $SERVERS create /number 1; echo 8 >" /number
check "another has replaced it" grep -q 'another has removed or replaced it' "$WORK/out"
gives "  which stays" 1 ctl get /number
gives "  and so does the text" 8 kept number
rm -r "$WORK"/tmp/*
edits 1 "head -c 16777217 /dev/zero >" /number
check "too large" grep -q 'larger than the limit' "$WORK/out"
check "  it is kept" test "$(kept number | wc -c)" = 16777217
rm -r "$WORK"/tmp/*
edits 3 "sh -c 'echo 9 >\"\$1\"; exit 3' -" /number
gives "the editor fails: nothing is written" 1 ctl get /number
gives "  and the text is kept" 9 kept number
rm -r "$WORK"/tmp/*
edits 127 /nowhere/editor /number
check "no editor: no copy is left" nothing_left
mkfifo "$WORK/go"
EDITOR="sh -c 'echo 10 >\"\$1\"; echo >\"$WORK/go\"; exec sleep 1000' -" "$PACT_BIN/pactctl" -s "$SERVERS" edit /number 2>"$WORK/out" &
edit=$!
read -r <"$WORK/go"
kill "$edit"
wait "$edit"
check "ended by a signal" test $? = 143
gives "  the text is kept" 10 kept number

echo "# the copies of earlier edits"
edits 0 true /number
check "unwritten text is named" grep -qx "pactctl: an earlier edit has left other text in $(echo "$WORK"/tmp/*)" "$WORK/out"
gives "  and stays" 10 kept number
edits 0 "echo 10 >" /number
check "  until the znode has that text" nothing_left
edits 0 "EDITOR=true ${PACT_BIN@Q}/pactctl -s $SERVERS edit /number; sed -i s/10/11/" /number
gives "an edit leaves the copy of a running edit alone" 11 ctl get /number
edits 137 "touch \"\$1.swp\"; kill -9 \$PPID; :" /number
edits 0 true /number
gives "a copy stays with the editor's swap file" 11 kept number

echo "# the rest"
exits 1 "/nope: no such znode" ctl edit /nope
exits 2 "edit takes PATH" ctl edit
TMPDIR=/nowhere exits 1 "/nowhere/pactctl-" ctl edit /number
stop_pactd
finish
