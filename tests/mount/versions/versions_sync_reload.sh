#!/bin/bash
# A user's mount with -o ro,versions is reloaded while a sync of .pact waits for an invalidation. A reload leaves lookups unread,
# and a lookup blocks that invalidation. So the reload must not wait for the sync, but pass it on.
# Label: timed
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/versions/versions.common
. "$(dirname "$0")/versions.common"

start_pactd
start_mount "$A" -o commit=1h # No reader sees an empty file, however slow the writer is.
chown 65534 "$A"
python3 "$(dirname "$0")/../support/slow_link.py" "$PORT" 1000000000 60 >"$WORK/port" &
link=$!
eventually test -s "$WORK/port" || fail "the slow link does not start"
mount_as_user "127.0.0.1:$(<"$WORK/port")"

"${user[@]}" python3 - "$A" "$B" "$WORK/stop" <"$(dirname "$0")/versions_sync_reload.py" >"$WORK/load" 2>&1 &
load=$!
started "$WORK/load" $load begun "the load"
for round in {1..5}; do
    began=$SECONDS
    check "reload $round succeeds" "${user[@]}" "$WORK/home/pactfs" --reload "$B"
    timed check "  within 5 seconds" test $((SECONDS - began)) -le 5
    lines=$(wc -l <"$WORK/load")
    check "  and the syncs go on" eventually awk -v before="$lines" 'END { exit NR < before + 3 }' "$WORK/load"
done
: >"$WORK/stop"
check "no call has failed" wait $load
check "each open after a sync has found the new version" not grep -vx 'begun\|fresh' "$WORK/load"

stop_mount "$B"
kill_hard $link
stop_mount "$A"
stop_pactd
finish
