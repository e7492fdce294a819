#!/bin/bash
# pactctl watch -r / follows a view, and not the log. It reports each change once: across a reconnect, and with granted keys.
# This test runs without reloads, because its watchers use no mount.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
installed ss || skip
cd "$WORK" || exit 1
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
cp "$KEYS/mount.key" full.key

declare -A WATCHERS=()
begin() { # NAME KEY
    "$PACT_BIN/pactctl" -s "$SERVERS" -k "$2.key" watch -r / >"$1.events" 2>"$1.said" &
    WATCHERS[$1]=$!
    started "$1.said" $! ^watching "the watcher $1"
}
restart() {
    [[ ! $PACTD_PID ]] || stop_pactd
    start_pactd --key "$KEYS/replica.key"
    eventually ctl sync
}

# reports LINES NAME...: each of those watchers has printed exactly these lines since the last call
declare -A EXPECTED=()
has_printed() { diff <(printf %s "${EXPECTED[$1]}") "$1.events"; }
reports() {
    local name
    for name in "${@:2}"; do
        EXPECTED[$name]+=$1$'\n'
        eventually grep -qxF "${1##*$'\n'}" "$name.events"
        check "$name reports up to: ${1##*$'\n'}" has_printed "$name"
    done
}
received() { ss -Htinp | grep -A1 "pid=${WATCHERS[$1]}," | grep -oP 'bytes_received:\K[0-9]+'; }

restart
begin early full
ctl mkdir /team /other
reports $'created /team\ncreated /other' early

restart
ctl grant --key-out reader.key reader / r >/dev/null || fail "grant"
ctl grant --key-out team.key team /team r >/dev/null || fail "grant"
timeout 60 "$PACT_BIN/pactctl" -s "$SERVERS" -k team.key watch -r /
check "a key that may not read the root is refused" test $? = 1
for key in full reader; do begin $key $key; done
ctl create /other/file one >/dev/null
ctl create /team/file one >/dev/null
reports $'created /other/file\ncreated /team/file' early full reader

echo "# a request that fails is in the log, but in no view"
SIZE=100000
before=$(received full)
check "the request fails" not ctl txn - <<<"create /other/file $(head -c $SIZE /dev/zero | tr '\0' x)"
ctl set /team/file two
reports 'changed /team/file' early full reader
ctl mkdir /team/next
reports 'created /team/next' early full reader
check "the watcher has not received it" test $(($(received full) - before)) -lt $((SIZE / 10))

echo "# changes during a reconnect"
freeze "${WATCHERS[@]}"
restart
ctl mkdir /team/brief && ctl rm /team/brief && ctl rm /other/file && ctl mkdir /team/last
kill -CONT "${WATCHERS[@]}"
reports $'created /team/brief\ndeleted /team/brief\ndeleted /other/file\ncreated /team/last' early full reader

echo "# more directories than a view can subscribe to one by one"
for top in {1..9}; do
    printf 'create -d /other/%s\n' "$top" "$top"/{1..1000} | tee -a made | ctl txn - >/dev/null || fail "txn"
done
reports "$(sed 's/^create -d/created/' made)" full
begin late full
freeze "${WATCHERS[@]}"
restart
ctl rm /other/9/1000 && ctl mkdir /other/9/999/new
kill -CONT "${WATCHERS[@]}"
ctl mkdir /other/1/1/new
reports $'deleted /other/9/1000\ncreated /other/9/999/new\ncreated /other/1/1/new' full late

for name in "${!WATCHERS[@]}"; do
    check "$name has had no warning" diff - "$name.said" <<<'watching /'
    kill "${WATCHERS[$name]}"
    ended "${WATCHERS[$name]}" "the watcher $name"
done
stop_pactd
finish
