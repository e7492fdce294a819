#!/bin/bash
# With -o ro,versions, an open finds the new version after a sync of a directory, also if the change arrives during the
# sync. The kernel has then locked the directory whose names must be invalidated. The cases are in versions_sync.py.
# Label: essential reloading delays
# shellcheck disable=SC2016  # what is given to `eval` expands there
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/versions/versions.common
. "$(dirname "$0")/versions.common"

as=()
plays() { # CASE [SYNCED]
    "${as[@]}" python3 - "$1" "$A" "$B" "$RELAY" "$(limit 400 15)" "${2:-$B}" <"$(dirname "$0")/versions_sync.py"
}
has_not_given_up() { not grep 'old version' "$B.log"; }

start_pactd
start_mount "$A"
mkdir "$A"/{below,elsewhere}
touch "$A/linked" && ln "$A/linked" "$A/elsewhere/link"
port=$(free_ports 1)
cp "$PACT_TESTS/fsx_relay" "$WORK" && chmod 755 "$WORK"
"${user[@]}" "$WORK/fsx_relay" "$port" "$PORT" &
RELAY=$!
mount_at "$B" "127.0.0.1:$port" -o ro,versions

check "a rewritten file" plays rewrite
check "many files, of which the last is in another directory" plays many
check "a replaced file" plays replace
check "a switched symlink" plays symlink
check "a replaced directory" plays directory
check "a hard link in another directory" plays link
check "beside other syncs of the directory" plays crowd

watch_paths "$B"
check "a watch hears a change that has arrived during a sync" hears "^$B/ MOVED_TO file" plays replace
kill_hard $WATCHER
check "all changes are announced" eventually is_announced
check "no ghost has failed" grep -x 'events_failed 0' "$B/.pact/session"
check "the mount has never given up on an invalidation" has_not_given_up
stop_mount "$B"

echo "# a user's own mount, whose paths the mount cannot hold back"
chown -R 65534 "$A"
mount_as_user "127.0.0.1:$port"
as=("${user[@]}")
check "a sync of .pact locks no directory of the tree" plays rewrite "$B/.pact"
check "it waits for the names whose invalidation another sync has held up" plays crowd "$B/.pact"
freeze $RELAY
echo late >"$A/file"
"${user[@]}" sync "$B" &
syncer=$!
eventually waits_in $syncer request_wait_answer || fail "the sync does not begin"
kill -CONT $RELAY
check "a sync of the directory ends" wait $syncer
check "the mount has not given up meanwhile" has_not_given_up
check "the change shows" eventually eval 'shows <("${user[@]}" cat "$B/file") late'
stop_mount "$B"
kill_hard "$RELAY"
stop_mount "$A"
stop_pactd
finish
