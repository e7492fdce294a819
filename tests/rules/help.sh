#!/bin/bash
# All help fits 80 columns. The overview of pactctl describes each command in one line, each command and verb has its own usage,
# and the error for wrong arguments repeats that usage.
# Usage: help.sh BUILD-DIRECTORY
set -uo pipefail
build=$(realpath "${1:?usage: help.sh BUILD-DIRECTORY}")
cd "$(dirname "$0")/../.." || exit
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

status=0
fault() { echo "FAIL: $*" && status=1; }
# A command that accepts its arguments by mistake finds neither a replica nor this host's files.
pactctl() { "$build/pactctl" -s "embedded:$scratch" --config-dir "$scratch" "$@" </dev/null; }

fits() {
    local text wide
    if ! text=$("$@") || [[ ! $text ]]; then fault "$* prints no help"; fi
    wide=$(LC_ALL=C.UTF-8 grep -E '^.{81}| $' <<<"$text") && fault "$* exceeds 80 columns, or ends a line with a blank: $wide"
}

# arguments_of COMMAND [VERB]: prints the arguments from the usage, which can continue on further lines.
arguments_of() {
    pactctl help "$@" | sed -n '/^  [A-Z]/q; p' | paste -sd' ' | tr -s ' ' |
        sed -nE "s/^usage: pactctl \[OPTION\]… $*( |$)//p"
}

# refuses TEXT WORD...: pactctl exits with 2, and prints only that text.
refuses() {
    local said
    said=$(pactctl "${@:2}" 2>&1)
    [[ $? == 2 && $said == "pactctl: $1" ]] || fault "pactctl ${*:2} says '$said' in place of '$1'"
}

check_topic() { # COMMAND [VERB]
    local arguments wrong=(a b c d e)
    fits pactctl help "$@"
    [[ $(pactctl "$@" --help) == "$(pactctl help "$@")" ]] || fault "$* --help differs from help $*"
    pactctl help "$@" | grep -A1 '^Example:' | grep -q "^  pactctl $*" || fault "help $* has no example"
    case $* in
    host | member) return ;;
    create | set | rm) return ;;      # These commands share their errors with the lines of a transaction.
    join | leave | limits) return ;;  # These errors give a reason.
    mkdir | lock | elect | hold | 'host renumber') wrong=() ;;
    esac
    arguments=$(arguments_of "$@")
    refuses "$* takes ${arguments:-nothing}; see pactctl help $*" "$@" "${wrong[@]}"
}

check_verbs() { # COMMAND COUNT
    local verbs verb list
    mapfile -t verbs < <(pactctl help "$1" | sed -nE "s/^  $1 ([a-z-]+).*/\1/p")
    ((${#verbs[@]} >= $2)) || fault "help $1 has only the verbs ${verbs[*]}"
    for verb in "${verbs[@]}"; do check_topic "$1" "$verb"; done
    printf -v list '%s, ' "${verbs[@]:0:${#verbs[@]}-1}"
    refuses "$1 takes ${list%, } or ${verbs[-1]}; see pactctl help $1" "$1"
    refuses "$1 takes ${list%, } or ${verbs[-1]}; see pactctl help $1" "$1" mistyped
}

for program in "$build"/{pactd,pactfs,pactctl,pactfs-*} examples/quickstart .package/install; do fits "$program" --help; done
fits pactctl help all
mapfile -t commands < <(pactctl --help | sed -nE 's/^  ([a-z-]+) +[A-Z].*\.$/\1/p')
difference=$(diff <(printf '%s\n' "${commands[@]}" help | sort) <(pactctl help all | grep -oP '^  \K[a-z][a-z-]+' | sort -u)) ||
    fault "the overview (<) and help all (>) differ in their commands: $difference"
for command in "${commands[@]}"; do check_topic "$command"; done
check_verbs host 10
check_verbs member 4
refuses 'host move takes ADDRESS; see pactctl help host move' host -- move
refuses 'host move takes ADDRESS; see pactctl help host move' host --wait 1s move 10.0.0.1
((status)) || echo "help: ${#commands[@]} commands have a line, a usage and the same usage in their errors"
exit $status
