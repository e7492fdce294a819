#!/bin/bash
# What a host that is cut off makes of its cache: it gets no lock on a removed file, and a fenced leader does not see itself first.
# Label: default reloading delays
# shellcheck disable=SC2016  # The hosts' shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
cd "$WORK" || exit 1
start_pactd
boot_host a -o session_timeout=300s
boot_far_host b -o session_timeout=300s,op_timeout=300s
boot_far_host c -o session_timeout=4s,lost=none

# shell HOST NAME starts a shell that stays. `tell NAME COMMAND` has it run the command, and `gives NAME TEXT` reads the output.
declare -A inputs=() outputs=()
shell() {
    local to from
    mkfifo "$2".{in,out}
    exec {to}<>"$2.in" {from}<>"$2.out"
    inputs[$2]=$to outputs[$2]=$from
    spawn "$1" bash -c 'while read -r line; do eval "$line" &>"$0"; echo "$?" $(<"$0"); done' "$2.said" <"$2.in" >"$2.out"
}
tell() { echo "$2" >&"${inputs[$1]}"; }
gives() {
    local said
    read -rt 60 said <&"${outputs[$1]}" && echo "$said" && [[ $said == "$2" ]]
}
does() { tell "$1" "$2" && gives "$1" "${3:-0}"; } # NAME COMMAND [TEXT]
stale() { echo "65 flock: $1: Stale file handle"; }

echo "# a lock on a removed file"
on a touch a/{before,early,late,waiting,shared,kept,after}
on b sh -c 'sync b && cat b/*' || fail "there are no files"
shell b opener && shell b first && shell b second
does opener 'exec 3<b/before' >/dev/null
# An open counts from the last heartbeat that was answered, so the cut waits for a later one.
remaining() { on b sed -n 's/^remaining_ms //p' b/.pact/session; }
is_renewed() { before=$now now=$(remaining) && ((now > before)); }
now=$(remaining)
for _ in 1 2; do eventually is_renewed; done
cut_link b
does opener 'exec 4<b/early' >/dev/null
on a rm a/{before,early,late,waiting,shared}
eventually is_in_state b suspended
does opener 'exec 5<b/late 6<b/shared 7<b/kept 8<b/after' >/dev/null
tell first 'flock -n b/waiting true'
tell second 'flock -n b/kept true'
eventually on b grep -qx 'in_flight 2' b/.pact/session
mend_link b
check "flock -n that has waited for the link fails" gives first "$(stale b/waiting)"
check "  but not if the file is still there" gives second 0
check "a later lock fails" does opener 'flock -n 5' "$(stale 5)"
check "the mount is reloaded" on b "$PACT_BIN/pactfs" --reload "$WORK/b"
check "an open in the silence's first second counts" does opener 'flock 4' "$(stale 4)"
check "an open before the silence does not" does opener 'flock -n 3'
check "a shared lock succeeds" does opener 'flock -s 6'
check "  but does not become exclusive" does opener 'flock -x 6' "$(stale 6)"
on a rm a/after && on b sync b
check "a file that is removed after the outage can be locked" does opener 'flock -n 8'
check "a new open gets the lock" does first 'flock -n b/waiting true'

echo "# a lost entry"
on c mkdir c/queue c/two || fail "there are no queues"
shell c leader && shell c waiter && shell c both && shell c daemon
does leader 'mkdir "c/queue/{seq}{owner=$$}-leader"' >/dev/null
does waiter 'mkdir "c/queue/{seq}{owner=$$}-waiter"' >/dev/null
does both 'mkdir "c/two/{seq}{owner=$$}-"{x,y}' >/dev/null
does daemon 'exec 9>c/daemon && flock 9' >/dev/null
check "the leader sees itself first" does leader 'ls c/queue' '0 0000000000-leader 0000000001-waiter'
cut_link c
eventually grep -q 'the session was lost' c.log
check "a fenced leader's listing omits its entry" does leader 'ls c/queue | cat' '0 0000000001-waiter'
check "a fenced waiter still sees the leader" does waiter 'ls c/queue' '0 0000000000-leader'
check "an owner of two entries sees both" does both 'ls c/two' '0 0000000000-x 0000000001-y'
check "a process that is not fenced sees all" test "$(on c ls c/queue | wc -l)" = 2

echo "# a fence is for life"
mend_link c
eventually is_in_state c connected
advised() { [[ $(grep -c '(bash) asks for its lost lock again.*needs a restart' c.log) == "$1" ]]; }
for _ in 1 2; do check "a fenced process gets no lock" does daemon 'flock -n 9' "$(stale 9)"; done
for _ in 1 2; do check "  and no entry" not does leader 'mkdir "c/queue/{seq}{owner=$$}-again"'; done
check "the log says once for each that it needs a restart" eventually advised 2
finish
