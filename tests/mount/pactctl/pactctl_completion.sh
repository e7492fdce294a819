#!/bin/bash
# pactctl completion bash completes commands, options and the paths of znodes. It never executes a name from the tree.
. "$(dirname "$0")/../support/pactctl.common"
start_pactd
ctl mkdir /app /app/dir
# shellcheck disable=SC2016  # it is a name
trap_name='$(touch carried-out)'
for name in "$trap_name" 'two words' web:80 web:81; do ctl create "/app/$name" x >/dev/null; done
cd "$WORK" || exit
PATH=$PACT_BIN:$PATH
# shellcheck disable=SC1090
source <(pactctl completion bash)
compopt() { :; } # The real compopt works only during a completion.

# completes LINE EXPECTED: EXPECTED lists the completions of LINE, one on each line
completes() {
    COMP_LINE=$1 COMP_POINT=${#1} COMPREPLY=()
    _pactctl
    gives "$1" "$2" printf '%s\n' "${COMPREPLY[@]}"
}
completes "pactctl he" $'health \nhelp '
export PACTFS_SERVERS=$SERVERS
completes "pactctl get /a" /app
completes "pactctl get " /app
completes "pactctl get /app/d" /app/dir
completes "pactctl get /app/two\\ w" '/app/two\ words'
completes "pactctl get /app/web:8" $'80\n81' # bash has taken the word apart at the colon
completes "pactctl log --since 1h /app/d" /app/dir
completes "pactctl create -s /app/d" /app/dir
completes "pactctl log --since /a" ""
unset PACTFS_SERVERS
completes "pactctl --se" "--servers "
completes "pactctl backup --s" $'--stale\n--servers'
completes "pactctl member re" $'remove\nreplace'
completes "pactctl host upgrade --w" --wait
completes "pactctl host status --w" ""
completes "pactctl get --servers=$SERVERS /app/d" /app/dir
completes "pactctl -s $SERVERS rm -r /app/d" /app/dir
completes "pactctl -s $SERVERS get /app/\\$" "$(printf %q "/app/$trap_name")"
completes "pactctl -s $SERVERS sessions /a" ""
check "no name was carried out" test ! -e carried-out
exits 2 "completion takes bash|zsh" pactctl completion fish
stop_pactd
finish
