#!/bin/bash
# An open that arrives during a reload gets ESTALE, and the kernel repeats the open once. That repetition waits for another process's
# rewrite, and must not get ESTALE from the next reloads.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

start_pactd
start_mount "$B" -o "$PATIENT"
for options in consistency={sequential,open,linearizable}; do
    printf old >"$B/file"
    install_program "$PACT_BIN/pactfs"
    mount_installed "$A" "$SERVERS" -o "$PATIENT,commit=1h,$options"
    perl -e 'open(F, ">", $ARGV[0]) or die; open(G, $ARGV[1]); <G>' "$A/file" "$WORK/go" &
    rewriter=$!
    exec 3>"$WORK/go"

    begin_reload "$A" start
    perl -e 'open(F, ">", $ARGV[0]) && print(F "new") && close(F) or die "$!\n"' "$A/file" &
    opener=$!
    continue_reload || fail "$options: the first reload has failed"
    install_program "$PACT_BIN/pactfs"
    for _ in 1 2 3; do reload "$A" || fail "$options: a reload has failed"; done
    check "$options: the open succeeds" wait $opener

    echo >&3
    exec 3>&-
    wait $rewriter
    check "$options: another host reads the new content" holds_text "$B/file" new
    stop_mount "$A"
done
stop_mount "$B"
finish
