#!/bin/bash
# "The crash returns after a restore" in damage.md: a restore repeats a crash at the end of a session or a TTL, and an export and an
# import bring the files back. The programs have the bugs of buggy/bugs.c.
# Label: unsanitized timed
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed jq || skip
cd "$WORK" || exit 1
ulimit -c 0
SOUND=$PACT_BIN PACT_BIN=$PACT_TESTS/buggy
mkdir backup

has_crashed() { eventually has_exited "$1" && wait "$1"; (($? == 134)); } 2>/dev/null
follow() { # TEXT: runs the manual's block
    local block
    block=$(example damage.md "$1")
    block=${block//\/backup\//backup/}
    check "${block##*$'\n'}" env PATH="$PACT_BIN:$PATH" PACTFS_SERVERS="$SERVERS" sh -ec "${block//\/mnt\/pact/m}"
}
start_anew() { rm -rf "$DATA" && start_pactd "$@" && eventually ctl create /ready x && ctl rm /ready; }
start_new_cluster() { start_anew --first-epoch $(((zxid >> 32) + 1)); }

restore_crashes_again() { # DESCRIPTION-OF-THE-ENTRY
    check "the replica crashes" has_crashed "$PACTD_PID"
    zxid=$(grep -oP 'crashed in the entry at zxid \K\w+' pactd.log)
    status_is 0 ctl backup --data "$DATA" --before "$zxid" backup/NAME
    check "the entry $1" grep -E "zxid $zxid .* $1" out
    rm -rf restored
    "$PACT_BIN/pactd" --id 1 --data restored --ensemble "1=127.0.0.1:0:$PORT" --restore backup/NAME 2>/dev/null &
    check "the crash returns after a restore" has_crashed $!
}

files_are_back() {
    gives "the files are back" precious ctl get /jobs/kept
    check "with higher zxids" test "$(ctl -j stat /jobs/kept | jq .czxid)" -gt $((zxid))
}

echo "# the end of a session"
start_anew
ctl create -p /jobs/kept precious >/dev/null
"$PACT_BIN/pactctl" -s "$SERVERS" create -e /expiry x &>/dev/null &
owner=$!
eventually ctl stat /expiry
kill $owner
restore_crashes_again "ends a session; its author is host=.* pid=$owner"
kill_hard $owner 2>/dev/null
start_new_cluster
follow 'pactctl import'
files_are_back
gives "the ephemeral znode is left out" jobs ctl ls /

echo "# the end of a TTL"
stop_pactd && start_anew
ctl create -p /jobs/kept precious >/dev/null
ctl create -t 4s /jobs/timer x >/dev/null
restore_crashes_again 'deletes /jobs/timer; its author is the replicas themselves'
start_new_cluster
follow 'pactctl import'
timed check "the imported znode has its TTL" jq -e '.ttl_ms == 4000' <(ctl -j stat /jobs/timer)
timed check "  and can be removed before its TTL ends" ctl rm /jobs/timer
timed check "  and the replica serves" ctl get /jobs/kept
kill_hard "$PACTD_PID" 2>/dev/null
start_new_cluster
PACT_BIN=$SOUND start_mount "$WORK/m"
follow 'tar -xf'
files_are_back
check "the unpacked znode has no TTL" jq -e '.czxid > 0 and (.ttl_ms // 0) == 0' <(ctl -j stat /jobs/timer)
stop_mount "$WORK/m"
stop_pactd
finish
