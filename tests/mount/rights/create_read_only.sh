#!/bin/bash
# An ordinary user creates a read-only file for writing, as tar and git do. The kernel asks for the attributes after the creation.
# A doubt about the path must not make the kernel repeat that open, because the second attempt would be refused.
# Label: default reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
a=$WORK/a b=$WORK/b

creates() { # PREFIX FLAG
    # shellcheck disable=SC2016  # Perl expands the variables.
    setpriv --reuid 1234 --regid 1234 --clear-groups perl -MFcntl -e '
        for (1 .. 5) { sysopen(F, "$ARGV[0]$_", O_WRONLY | O_CREAT | eval $ARGV[1], 0444) && close F or die "$_: $!\n" }' "$@"
}

start_pactd
start_mount "$b"
chmod 755 "$WORK"
install -d -m 777 "$b/d"
for consistency in sequential open; do
    start_mount "$a" -o "consistency=$consistency"
    for flag in O_TRUNC O_EXCL; do
        "$PACT_BIN/pactfs" --reload "$a" || fail "the reload has failed"
        check "$consistency, $flag: the open succeeds after a reload" creates "$a/d/reloaded-$consistency-$flag" $flag
        { mv "$b/d" "$b/e" && mv "$b/e" "$b/d" && sync "$a"; } || fail "the directory does not move"
        check "$consistency, $flag: and after another host has moved the directory" creates "$a/d/moved-$consistency-$flag" $flag
    done
    check "$consistency: a second open for writing is refused" not creates "$a/d/moved-$consistency-O_TRUNC" O_TRUNC
    stop_mount "$a"
done
stop_mount "$b"
finish
