#!/bin/bash
# A mount names exactly the features that this kernel lacks. oldest_kernel.sh runs this test on a kernel that lacks all of them.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
lacks=$(for feature in $("$PACT_TESTS/kernel_can" 2>/dev/null); do
    "$PACT_TESTS/kernel_can" "$feature" >/dev/null || echo "$feature"
done | sort)
lists() { [[ $(sed -n "s/$2/\\1/p" "$1" | tr ' ' '\n' | sort) == "$lacks" ]]; } # FILE PATTERN
start_pactd
start_mount "$WORK/m"
check ".pact/session lists the features" lists "$WORK/m/.pact/session" '^kernel_lacks \(.*\)'
check "the log lists the features once" eventually lists "$WORK/m.log" '.*this kernel lacks: \([^;]*\);.*'

# Before Linux 5.12, the writable clone that raises these events is made in another way.
start_mount "$WORK/reader" -o ro
inotifywait -m -e create --format %f "$WORK/reader" >"$WORK/events" 2>&1 &
eventually grep -q established "$WORK/events"
mkdir "$WORK/m/news"
check "a read-only mount raises events" eventually grep -x news "$WORK/events"
check "that mount stays read-only" grep -w ro <(findmnt -no VFS-OPTIONS "$WORK/reader")
stop_mount "$WORK/reader"

# Before Linux 5.16, the mount must bring about this event.
start_mount "$WORK/other"
ends_watch() { # MAKER MOUNT
    "$1" "$WORK/m"/{old,new} && sync "$WORK/m" "$2" && : >"$WORK/events" || return
    inotifywait -e delete_self "$WORK/m/old" >"$WORK/events" 2>&1 &
    eventually grep -q established "$WORK/events" && mv -T "$2"/{new,old} && eventually grep DELETE_SELF "$WORK/events" && rm -d "$WORK/m/old"
}
for maker in touch mkdir; do
    check "$maker: a local rename ends the watch of what it replaces" ends_watch $maker "$WORK/m"
    check "$maker: so does another host's rename" ends_watch $maker "$WORK/other"
done
finish
