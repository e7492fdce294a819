#!/bin/bash
# A loss of writes stops the users of a mapped and locked file, and nobody else. A refused asynchronous write removes nothing.
# The cases are in mapped_losses.py.
# This test runs without the mode of reloads, because it kills and reloads the workers itself.
# Label: essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs shared_mappings || skip

a=$WORK/a
start_pactd
start_mount "$WORK/b" -o session_timeout=300s
run_case() { python3 -B "$(dirname "$0")/mapped_losses.py" "$1" "$WORK/b" "${@:2}"; } # MOUNT CASE [ARGUMENT]
play() { # NAME CASE [ARGUMENT]; each case has a new mount, because a mount gives up if its worker dies too often
    start_mount "$a" -o "session_timeout=300s,commit=1h${options:-}"
    SUPERVISOR=$(mount_pid "$a") PACTD=$PACTD_PID check "$1" run_case "$a" "${@:2}"
    stop_mount "$a"
}

if needs resent_calls; then
    play "a worker's death with a page stops the users until all have left" death page
    play "so does a death with a user's write to the log" death log
    play "  also if the log is a hard link" death link
    play "  also if a symlink hides the name of LMDB's data" death_behind_symlink
    play "a death that loses nothing of the users stops nobody" harmless_death
    play "SQLite keeps its commits, also if a stopped process opens another connection" sqlite
fi
play "a page that a quota refuses stops the users, also across a reload" quota
options=,op_timeout=1s play "so does a page that an outage refuses" outage

for way in append io_uring aio; do
    if ! run_case "$WORK/b" works $way 2>/dev/null; then
        leave_out "this kernel refuses $way"
        continue
    fi
    for hidden in '' 1; do
        WITHIN=()
        [[ ! $hidden ]] || WITHIN=(setpriv --bounding-set=-sys_ptrace) # The mount then cannot see the calls of root.
        play "$way${hidden:+, hidden}: a refused append removes no line of another host" refused_append $way
        play "$way${hidden:+, hidden}: the program's own truncation afterwards counts" own_truncation $way
    done
    WITHIN=()
    if run_case "$WORK/b" truncates 2>/dev/null; then
        play "$way: so does a truncation by io_uring" own_truncation $way io_uring
    else
        leave_out "this kernel cannot truncate by io_uring"
    fi
done

stop_mount "$WORK/b"
stop_pactd
finish
