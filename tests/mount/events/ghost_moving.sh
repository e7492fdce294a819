#!/bin/bash
# A watched directory hears every change while the directories above it are moved, by another host or by its own. The
# ghosts leave the directory under its right name in the kernel.
# Label: reloading delays
# Also by name
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

# Turns top/middle into middle/top and back, so that old and new names together form a cycle.
keep_moving() { # MNT
    python3 - "$1" "$WORK/enough" <<'END'
import os, sys
os.chdir(sys.argv[1])
while not os.path.exists(sys.argv[2]):
    for old, new in ("top/middle", "middle"), ("top", "middle/top"), ("middle/top", "top"), ("middle", "top/middle"):
        os.rename(old, new)
END
}

moved_by() { # WHO MNT
    local here there mover
    mkdir -p "$A/top/middle/$1"
    sync "$B"
    exec {there}<"$A/top/middle/$1" {here}<"$B/top/middle/$1"
    watch "$B/top/middle/$1"
    rm -f "$WORK/enough"
    keep_moving "$2" &
    mover=$!
    change mkdir "$(repeated 2000)" "/dev/fd/$there"
    touch "$WORK/enough"
    ended $mover "the mover"
    announced
    end_watch
    same_order 'CREATE,ISDIR' 1 "$1"
    pass "moves by the $1 host: each of $(wc -l <"$WORK/changes") changes is heard once and in order"
    check "moves by the $1 host: the kernel has the directory's right path" \
        test "$(readlink "/proc/$$/fd/$here")" == "$B/top/middle/$1"
    exec {there}<&- {here}<&-
}

# The kernel has never looked `upper` up, and the tree already has it below `lower` when the first move is announced.
turned_over() {
    stop_mount "$B"
    mkdir -p "$A"/{to,from/upper/lower}
    start_mount "$B" -o keep=/from,keep=/to
    watch "$B"/{to,from}
    hold directory "$B/to"
    mkdir "$A/to/first" # The moves wait behind this change.
    mv "$A/from/upper/lower" "$A/to/lower"
    mv "$A/from/upper" "$A/to/lower/upper"
    sync "$B"
    release
    announced
    end_watch
    check "a directory arrives from one that is moved below it next" grep -q ' 0 MOVED_TO,ISDIR .* lower$' "$WORK/events"
}

start_two
turned_over
moved_by other "$A"
moved_by own "$B"
none_refused
stop_two
finish
