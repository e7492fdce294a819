# Sourced by the legacy tests, after tests/mount/support/lib.sh's own rules: an ensemble of three replicas and two mounts of it,
# $A and $B, each at a replica of its own, on two hosts. The script runs on the host of $A. A program that uses
# $B runs on that mount's host (tests/mount/support/separate_hosts.common).
#
#   row PROGRAM WHAT COMMAND...               what an unmodified program does there: it works
#   row_fails PROGRAM WHAT ERROR COMMAND...   it cannot work: the command fails, and says ERROR (or "status N")
#   row_unsafe PROGRAM WHAT HARM COMMAND...   it keeps no other host out: the command shows that harm
#   row_if FILE PROGRAM WHAT COMMAND...       as row, where FILE is installed; else only noted
#   row_needs FEATURE PROGRAM WHAT COMMAND... as row, where the kernel has it (`needs`); else only noted
#   finish_rows                               the rows must be those of README.md's table for this script; ends the test
#   same_on_b PATH                            what A has there, B has too: names, kinds, modes, owners, times, contents
#   text_on_b PATH TEXT                       the file's content on B
#   start NAME COMMAND...                     in the background, its words in $WORK/NAME.out; sets STARTED to its pid.
#                                             Ended with its row; stop PID: now
#   on_b COMMAND..., start_on_b NAME COMMAND...   the same on the host of B; on_b also takes a function
#   watches PID PATH                          the process, or a descendant, has an inotify watch on PATH
#   says NAME PATTERN                         NAME.out has a line like that
# shellcheck shell=bash
[[ ${LEGACY_INSIDE:-} ]] || LEGACY_INSIDE=1 exec unshare --mount --uts --pid --fork --kill-child --mount-proc "$0"
. "$(dirname "${BASH_SOURCE[0]}")/../mount/support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "${BASH_SOURCE[0]}")/../mount/support/separate_hosts.common"
LEGACY=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
A=$WORK/a B=$WORK/b
ROWS=() STARTED_ALL=()
export LC_ALL=C HOME=$WORK TERM=xterm A B WORK

start_hosts() {
    hostname a
    start_ensemble 3
    start_mount_on 1 "$A"
    new_host b
    local WITHIN
    PWD=/ enter_host b
    start_mount_on 2 "$B"
}

on_b() {
    if [[ $(type -t "$1") == function ]]; then on b bash -c "$(declare -f "$1"); \"\$@\"" bash "$@"; else on b "$@"; fi
}

stop_hosts() {
    stop_mount "$A"
    stop_mount "$B"
    stop_ensemble
}

row() {
    ROWS+=("| $1 | $2 | works |")
    check "$1: $2" "${@:3}"
    stop_started
}

row_unsafe() {
    ROWS+=("| $1 | $2 | unsafe: $3 |")
    check "$1: $2: $3" "${@:4}"
}

row_fails() {
    ROWS+=("| $1 | $2 | \"$3\"")
    check "$1: $2: $3" fails_saying "$3" "${@:4}"
}

fails_saying() {
    local error=$1 said status=0
    shift
    said=$("$@" 2>&1) || status=$?
    said="status $status: $said"
    echo "$said"
    ((status)) && grep -qF -- "$error" <<<"$said"
}

row_if() {
    local needed=$1
    shift
    if [[ -e $needed ]]; then
        row "$@"
    else
        ROWS+=("| $1 | $2 | works |")
        leave_out "there is no $needed: $1, $2"
    fi
}

row_needs() {
    local feature=$1
    shift
    if needs "$feature"; then
        row "$@"
    else
        ROWS+=("| $1 | $2 | works |")
    fi
}

# The lines of README.md's section for this script.
documented() { sed -n "/^## .*$(basename "$0")/,/^## /{/^| [^-]/p}" "$LEGACY/README.md" | grep -v '^| program '; }

finish_rows() {
    local row missing=0
    for row in "${ROWS[@]}"; do
        documented | grep -qF -- "$row" || { echo "# not in README.md: $row" && missing=1; }
    done
    check "README.md has these ${#ROWS[@]} rows and no other" test "$missing $(documented | wc -l)" == "0 ${#ROWS[@]}"
    check "no program has used B from the other host" not grep 'pid namespace' "$B.log"
    stop_hosts
    finish
}

put() { echo "$1" >"$2"; } # TEXT FILE
sync_b() { on_b sync "$B"; }
listing() { (cd "$1" && find . -printf '%P|%y|%m|%U|%G|%T@|%l|%y%s\n' | sed 's/|d[0-9]*$/|d/' | sort); }
same_on_b() {
    sync_b
    diff <(listing "$A/$1") <(on_b listing "$B/$1") && on_b diff -r --no-dereference "$A/$1" "$B/$1"
}
text_on_b() {
    sync_b
    [[ $(on_b cat "$B/$1") == "$2" ]] || { echo "B has: $(on_b head -c 200 "$B/$1")" && return 1; }
}

start() { # NAME COMMAND...
    local name=$1
    shift
    (cd / && exec "$@") >"$WORK/$name.out" 2>&1 </dev/null &
    STARTED=$!
    STARTED_ALL+=("$STARTED")
}
start_on_b() {
    local WITHIN
    PWD=/ enter_host b
    start "$1" "${WITHIN[@]}" "${@:2}"
}
descendants() {
    local child
    for child in $(pgrep -P "$1"); do
        echo "$child"
        descendants "$child"
    done
}
stop_started() {
    local pid
    for pid in ${STARTED_ALL[@]+"${STARTED_ALL[@]}"}; do stop "$pid"; done
    STARTED_ALL=()
}
# stop PID: with its descendants; it may end with any status
stop() {
    local pids
    mapfile -t pids < <(descendants "$1")
    kill "${pids[@]}" 2>/dev/null
    # nsenter has to collect its child, so it is not signalled.
    [[ $(cat "/proc/$1/comm" 2>/dev/null) == nsenter ]] || kill "$1" 2>/dev/null
    wait "$1" 2>/dev/null
    return 0
}
says() { grep -qE -- "$2" "$WORK/$1.out"; }

watches() {
    local pid number
    number=$(printf %x "$(on_b stat -c %i "$2")")
    for pid in "$1" $(descendants "$1"); do
        grep -qs "^inotify.* ino:$number " /proc/"$pid"/fdinfo/* && return 0
    done
    return 1
}
watches_soon() { eventually watches "$@" || { echo "nothing watches $2" && return 1; }; }
