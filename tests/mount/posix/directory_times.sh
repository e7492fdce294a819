#!/bin/bash
# Programs keep a listing until the directory's mtime changes. So each mount shows new times whenever a name appears or
# goes, also while its kernel has cached the old times.
# Label: reloading delays
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/a" -o commit=1h
start_mount "$WORK/b"
start_mount "$WORK/v" -o ro,versions
a=$WORK/a
mkdir "$a/d"
declare -A SEEN

# Records the directory's times on each mount. Fails unless both its mtime and its ctime are new on each.
times_are_new() {
    local mount mtime ctime status=0
    for mount in a b v; do
        sync "$WORK/$mount"
        read -r mtime ctime < <(stat -c '%.9Y %.9Z' "$WORK/$mount/d")
        [[ ${SEEN[$mount]:-} != *"$mtime"* && ${SEEN[$mount]:-} != *"$ctime"* ]] || status=1
        SEEN[$mount]+=" $mtime $ctime"
    done
    return $status
}
# changes WHAT COMMAND...
changes() {
    "${@:2}" || fail "$1 fails"
    check "$1 changes the directory's times" times_are_new
}
create() { exec 3>"$a/d/$1"; }
close() { exec 3>&-; }
expire() { rmdir "$1/child" && eventually not test -e "$1"; } # A directory expires only when it is empty.

times_are_new
changes "a new file" create written
echo content >&3
changes "its first commit" close
changes "another new file" create empty
close
eventually test -e "$WORK/b/d/empty" || fail "the empty file does not appear"
check "its first commit, without data, changes the directory's times" times_are_new
changes "a hard link" ln "$a/d/written" "$a/d/link"
changes "the removal of a file's first name" rm "$a/d/written"
changes "a rename over a file" mv "$a/d/link" "$a/d/empty"
changes "a rename out of it" mv "$a/d/empty" "$a/away"
changes "a rename into it" mv "$a/away" "$a/d/back"
mkdir -p "$a/short/child"
changes "a subdirectory with a TTL" mv "$a/short" "$a/d/{ttl=1s}short"
changes "its expiry" expire "$a/d/short"
finish
