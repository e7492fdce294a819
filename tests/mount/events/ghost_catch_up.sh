#!/bin/bash
# A new worker announces what changed while there was no worker, even if the replica no longer has those changes.
# Without file handles it cannot name what was removed or renamed, and raises ATTRIB on the directory instead.
# Also by name: soak
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

needs resent_calls || skip
heard() { grep -q " $1\$" "$WORK/events"; }

start_pactd
start_mount "$A"
start_mount "$B" -o session_timeout=120s
mkdir "$A/d"
echo 1 | tee "$A"/d/{written,removed,renamed} >/dev/null
sync "$B"
announced
sleep 600 3<"$B/d/removed" 4<"$B/d/renamed" & # The kernel must not forget these names.
reader=$!
eventually grep -qx sleep "/proc/$reader/comm"
watch "$B/d"

freeze "$(mount_pid "$B")"
kill -9 "$(worker_of "$(mount_pid "$B")")"
mkdir "$A/d/brief" "$A/d/made"
rmdir "$A/d/brief"
echo 2 >"$A/d/written"
rm "$A/d/removed"
mv "$A/d/renamed" "$A/d/moved"
head -c 600000 /dev/urandom >"$A/ballast" # With this much log, a replica writes a snapshot when it stops.
stop_mount "$A"
stop_pactd
start_pactd
kill -CONT "$(mount_pid "$B")"

check "a new name is heard" eventually heard 'CREATE,ISDIR 0 made'
check "new content is heard" eventually heard 'CLOSE_WRITE 0 written'
check "the directory's watcher is told to look again" eventually heard 'ATTRIB,ISDIR 0 \.'
if [[ ! ${PACT_NO_HANDLES:-} ]]; then
    check "a removal is heard" eventually heard 'DELETE 0 removed'
    check "a rename is heard" eventually heard 'MOVED_TO [0-9]* moved'
fi
eventually settled
check "the replica had lost the changes" not heard 'CREATE,ISDIR 0 brief'
none_refused
end_watch
kill_hard $reader
stop_mount "$B"
stop_pactd
finish
