#!/bin/bash
# Between the open and the close of a new file, another host can neither take the file's name nor remove its directory.
# Label: reloading delays races
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

start_ensemble 3
a=$WORK/a b=$WORK/b
start_mount_on 1 "$a" -o commit=1h
new_host b
mount_on_replica b 2

b_gets() { diff <(echo "$1") <(on b "$PACT_TESTS/op" "${@:2}"); } # ERRNO CALL PATH

# No sync precedes these calls. The name is taken everywhere as soon as the open has returned.
b_is_refused() { # WHEN DIRECTORY
    check "$1: O_EXCL fails" b_gets EEXIST creat "$2/new"
    check "$1: mkdir fails" b_gets EEXIST mkdir "$2/new"
    check "$1: rmdir of the directory fails" b_gets ENOTEMPTY rmdir "$2"
}

for directory in unseen listed; do
    mkdir "$a/$directory"
    on b sync "$b"
    [[ $directory != listed ]] || check "the other host has listed the empty directory" test -z "$(on b ls -A "$b/$directory")"
    exec 3>"$a/$directory/new"
    b_is_refused "$directory, after the open" "$b/$directory"
    echo content >&3
    b_is_refused "$directory, after a write" "$b/$directory"
    check "the writer's mount is reloaded" "$PACT_BIN/pactfs" --reload "$a" 3>&-
    b_is_refused "$directory, after a reload" "$b/$directory"
    exec 3>&-
    on b sync "$b"
    check "$directory: after the close, the other host reads the file" test "$(on b cat "$b/$directory/new")" == content
done

stop_mount "$a"
stop_mount "$b"
stop_ensemble
finish
