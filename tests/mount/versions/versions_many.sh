#!/bin/bash
# With -o ro,versions the kernel may be shown more files than the mount has versions for (LIMIT_VERSIONS). With little
# memory, the mount unsubscribes from directories whose files are only cached.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/versions/versions.common
. "$(dirname "$0")/versions.common"

directories=270 each=1000 patient=session_timeout=300s,op_timeout=60s
count_files() { find "$@" -type f -printf '%s\n' | wc -l; }
has_names_below() { value_of "$B/.pact/session" names && echo "$VALUE names" && ((VALUE < $1)); }

mkdir "$WORK/tree"
mount -t tmpfs tmpfs "$WORK/tree"
for ((i = 0; i < directories; i++)); do
    mkdir "$WORK/tree/$i" && seq -f "$WORK/tree/$i/%g" $each | xargs touch
done
start_pactd
tar -C "$WORK/tree" -cf "$WORK/tree.tar" . && umount "$WORK/tree"
ctl import "$WORK/tree.tar" /tree >/dev/null || fail "the import"
start_mount "$A" -o "$patient"

start_mount "$B" -o "ro,versions,memory=1G,$patient"
watch_paths "$B/tree/0/1"
check "every file can be looked up" test "$(count_files "$B/tree")" = $((directories * each))
check "a watch whose name was given up still hears a change" hears MODIFY put tree/0/1 changed
check "the change shows" shows "$B/tree/0/1" changed
kill_hard $WATCHER
stop_mount "$B"

if needs pruning; then
    start_mount "$B" -o "ro,versions,memory=1M,$patient"
    check "files can be looked up with little memory" test "$(count_files "$B"/tree/{1..50})" = $((50 * each))
    check "the view keeps less than half of them" eventually has_names_below $((25 * each))
    stop_mount "$B"
fi
stop_mount "$A"
stop_pactd
finish
