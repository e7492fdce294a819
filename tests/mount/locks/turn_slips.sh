#!/bin/bash
# The fair lock of README.md and docs/locks.md, called from interactive shells on a terminal. No slip may leave an entry, because the
# entry would block all hosts while the shell lives.
# This test runs without reloads, because it stops its replica.
# Label: default
# shellcheck disable=SC2016  # The typed lines expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/actors.common"
script=$("$(dirname "$0")/fair_script") || fail "the README and the manual have different scripts"
text="fair() { sh -c '${script//$'\n'/; }' fair \"\$@\"; }"
cd "$WORK" || exit 1

start_pactd
boot_host a -o session_timeout=300s,op_timeout=300s,outage_wait=300s
boot_host b -o session_timeout=300s
actor other b

types() { printf '%s\n' "$@" >&"$keyboard"; }
presses_ctrl_c() { printf '\003' >&"$keyboard"; }
has_echoed_ctrl_c() { (($(grep -cF '^C' "$shell.screen") >= $1)); } # TIMES
has_status() { # STATUS LINE
    rm -f status
    types "$2" 'echo $? >status'
    eventually test -s status
    grep -x "$1" status || { cat status "$shell.screen" && return 1; }
}
# A new entry is the last, so it gets its turn only if no other entry stays.
is_free() { gets other OK "hold('$shell') or unlock() or close()"; }
is_in_mkdir() { ! on a grep -qx 'in_flight 0' "$WORK/a/.pact/session"; }

for shell in bash dash; do
    echo "# $shell"
    mkfifo "$shell.keys"
    exec {keyboard}<>"$shell.keys"
    # A job of this script begins with SIGINT ignored.
    spawn a env --default-signal -u ENV HOME="$WORK" SHELL=/bin/sh script -qfc "exec $shell -i" /dev/null <"$shell.keys" &>"$shell.screen"
    types "$text" "lock=$WORK/a/$shell"

    check "the lock has its job's status" has_status 3 'fair "$lock" sh -c "exit 3"'
    check "the job gets its input and its words" has_status 0 'echo "a  b" | fair "$lock" grep -x "a  b"'
    check "the directory may have a space and a star" has_status 0 'fair "$lock/../$$ *" true'
    check "the lock can be nested in another" has_status 0 'fair "$lock" flock "$lock.file" true'
    rm -f go
    types "${text/flock/flock -o}"
    check "with -o, a job can start a daemon" has_status 0 \
        'fair "$lock" sh -c '\''(until [ -e go ]; do sleep 0.05; done; mkdir "$0.daemon") &'\'' "$lock"'
    check "  which does not keep the lock" is_free
    touch go
    check "  and is not fenced" eventually on a test -d "$WORK/a/$shell.daemon"

    does other "hold('$shell')"
    types "$text" 'fair "$lock" touch "$lock.1" & first=$!' 'fair "$lock" touch "$lock.2" & second=$!'
    check "two starts with & wait" eventually has_entries b $shell 3
    does other 'unlock() or close()'
    check "  and both jobs run" has_status 0 'wait $first && wait $second && ls "$lock.1" "$lock.2"'
    check "  and leave no entry" is_free

    check "a forgotten command fails" has_status 64 'fair "$lock"'
    check "  and leaves no entry" is_free
    check "a misspelled command fails" has_status 69 'fair "$lock" nowhere'
    check "  and leaves no entry" is_free
    check "a wrong option fails" has_status 64 "${text/flock/flock --nowhere}; fair \"\$lock\" true"
    check "  and leaves no entry" is_free
    does other "hold('$shell')"
    check "-n fails behind a holder" has_status 1 "${text/flock/flock -n}; fair \"\$lock\" true"
    check "  and leaves no entry" eventually has_entries b $shell 1

    types "$text" 'fair "$lock" true'
    eventually has_entries b $shell 2
    presses_ctrl_c
    check "Ctrl-C of a waiter leaves no entry" eventually has_entries b $shell 1
    does other 'unlock() or close()'

    types 'fair "$lock" sh -c '\''touch "$0.runs"; exec sleep 1000'\'' "$lock"'
    eventually on a test -e "$WORK/a/$shell.runs"
    presses_ctrl_c
    check "nor does Ctrl-C of a job" is_free

    eventually has_entries a $shell 0
    freeze "$PACTD_PID"
    types 'fair "$lock" true'
    eventually is_in_mkdir
    presses_ctrl_c
    eventually has_echoed_ctrl_c 3
    kill -CONT "$PACTD_PID"
    check "nor does Ctrl-C during mkdir" has_status 0 'fair "$lock" true'
    check "  while the shell lives" is_free

    types exit
    eventually has_exited "$SPAWNED"
done
finish
