#!/bin/bash
# A buffered write gets its time from the ensemble's clock, as all other changes do. So a later change has a later time, whatever
# the clock of its host says.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
preload=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit)
check "libfaketime is there" test -n "$preload"
# AddressSanitizer normally demands to be loaded before libfaketime.
export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0

a=$WORK/a b=$WORK/b
is_dated_now() {
    local off_s=$(($(stat -c %Y "$1") - EPOCHSECONDS))
    ((off_s > -600 && off_s < 600))
}
check_times() { # WHEN
    exec 3>"$a/file"
    echo text >&3
    check "$1: a buffered write has the ensemble's time" is_dated_now "$a/file"
    exec 3>&-
    sync "$b"
    check "$1: so has its commit" is_dated_now "$b/file"
}

start_pactd
start_mount "$b"
for offset in -1h +1h; do
    LD_PRELOAD=$preload FAKETIME=$offset FAKETIME_DONT_FAKE_MONOTONIC=1 start_mount "$a"
    check_times "with the clock at $offset"
    "$PACT_BIN/pactfs" --reload "$a" || fail "the reload has failed"
    check_times "after a reload"
    stop_mount "$a"
done
finish
