#!/bin/bash
# "The crash returns after a restore" in damage.md: a restore repeats a crash at the end of a session or a TTL, and an export and an
# import bring the files back. The programs have the bugs of buggy/bugs.c.
# Label: unsanitized
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed jq || skip
cd "$WORK" || exit 1
ulimit -c 0
PACT_BIN=$PACT_TESTS/buggy
mkdir backup

has_crashed() { eventually has_exited "$1" && wait "$1"; (($? == 134)); } 2>/dev/null
follow() { # TEXT LINES [PATH]: runs those lines of the manual's block
    local block
    block=$(example damage.md "$1" | sed -n "$2p")
    block=${block//\/backup\//backup/}
    check "$block" env PATH="$PACT_BIN:$PATH" PACTFS_SERVERS="$SERVERS" sh -ec "${block//.\/PATH/.${3:-}}"
}

# crash_and_recover WORDS PATH OPTION...: the options are those of the znode's creation. PATH is removed from the archive.
crash_and_recover() {
    local words=$1 removed=$2 zxid
    shift 2
    rm -rf "$DATA" backup/*
    start_pactd
    eventually ctl create -p /jobs/kept precious
    ctl create /top x >/dev/null
    ctl create -t 1h /jobs/later x >/dev/null
    "$PACT_BIN/pactctl" -s "$SERVERS" create "$@" x &>/dev/null &
    [[ $removed ]] || { eventually ctl stat /expiry && kill $!; }
    check "the replica crashes" has_crashed "$PACTD_PID"
    kill_hard $! 2>/dev/null
    zxid=$(grep -oP 'crashed in the entry at zxid \K\w+' pactd.log)
    status_is 0 ctl backup --data "$DATA" --before "$zxid" backup/NAME
    check "the entry $words" grep -E "zxid $zxid .* $words" out
    "$PACT_BIN/pactd" --id 1 --data restored --ensemble "1=127.0.0.1:0:$PORT" --restore backup/NAME 2>/dev/null &
    check "the crash returns after a restore" has_crashed $!

    follow 'export --from' 1
    [[ ! $removed ]] || follow 'export --from' 2 "$removed"
    rm -rf "$DATA" restored
    start_pactd --first-epoch $(((zxid >> 32) + 1))
    eventually ctl health
    follow 'pactctl import' 1
    gives "the files are back" precious ctl get /jobs/kept
    gives "the znode that crashes is not" $'kept\nlater' ctl ls /jobs
    gives "nor is an ephemeral znode" $'jobs\ntop' ctl ls /
    check "another TTL goes on" jq -e '.ttl_ms == 3600000' <(ctl -j stat /jobs/later)
    check "the zxids are higher" test "$(ctl -j stat /jobs/kept | jq .czxid)" -gt $((zxid))
    stop_pactd
}

echo "# the end of a session"
crash_and_recover "ends a session; its author is host=$(hostname) pid=[0-9]+" '' -e /expiry

echo "# the end of a TTL"
crash_and_recover 'deletes /jobs/timer; its author is the replicas themselves' /jobs/timer -t 1s /jobs/timer
finish
