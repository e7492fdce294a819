#!/bin/bash
# With pactctl elect, exactly one candidate leads, and others can read which one. When the leader ends, the next
# candidate takes over.
. "$(dirname "$0")/../support/pactctl.common"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
start_ensemble 3

# stand NAME ARGUMENT...: stands for election on a new host of that name; the command says so in $WORK/led.
# Sets PID for `wait`, and PROGRAM_PID for `kill`.
mkfifo "$WORK/go"
stand() {
    local name=$1
    shift
    new_host "$name"
    spawn "$name" "$PACT_BIN/pactctl" -s "$SERVERS" elect "$@" sh -c "echo $name >>'$WORK/led'; cat '$WORK/go'" 2>"$WORK/$name.said"
    PID=$SPAWNED
}
ends() {
    local got=0
    wait "$2" || got=$?
    check "  its exit status is $1 (is $got)" test "$got" = "$1"
}
candidates() { [[ $(ctl ls /jobs/leader 2>/dev/null | wc -l) == "$1" ]]; }
led() { [[ $(<"$WORK/led") == "$1" ]]; }
touch "$WORK/led"

stand a /jobs/leader
a=$PID
check "the first one leads" eventually led a
gives "its entry is named by number and host" "0000000000-a" ctl ls /jobs/leader
gives "  and says who it is" a ctl get "/jobs/leader/0000000000-a"
stand b -d 10.0.0.2:80 /jobs/leader
b=$PID
eventually candidates 2
stand c /jobs/leader
c=$PID c_program=$PROGRAM_PID
eventually candidates 3
gives "others wait, with data of their own" 10.0.0.2:80 ctl get "/jobs/leader/0000000001-b"
ctl create /jobs/leader/0000000000-notes x >/dev/null
ctl create /jobs/leader/about x >/dev/null
check "nobody else leads" led a
echo >"$WORK/go"
ends 0 "$a"
check "its command ends: the next one leads" eventually led $'a\nb'
check "  its entry is gone" not ctl stat "/jobs/leader/0000000000-a"

echo "# who waits is ended; who leads loses its entry"
stand d /jobs/leader
d=$PID d_program=$PROGRAM_PID
eventually candidates 5
kill "$c_program"
ends 143 "$c"
check "its entry goes" eventually candidates 4
ctl rm "/jobs/leader/0000000001-b"
ends 1 "$b"
check "  it says why" grep -qx 'pactctl: /jobs/leader: it was taken away: sh is ended' "$WORK/b.said"
check "the next one leads" eventually led $'a\nb\nd'

echo "# the leader's host is silent"
stand e /jobs/leader
e=$PID
eventually candidates 4
kill -STOP "$d_program"
check "another one leads when its session ends" eventually led $'a\nb\nd\ne'
kill -CONT "$d_program" "$d" # nsenter has stopped with its child.
ends 1 "$d"
check "  and it learns that" grep -q 'the session was lost' "$WORK/d.said"

echo "# a replica ends"
stop_replica "$(leader)"
eventually leader
check "who leads goes on" kill -0 "$e"
echo >"$WORK/go"
ends 0 "$e"

echo "# the rest"
# shellcheck disable=SC2016  # for the command's shell
gives "the command knows its entry" "/one/0000000000-$(hostname)" ctl elect /one sh -c 'echo $PACTFS_ENTRY'
token=$(ctl elect /one printenv PACTFS_LOCK_ZXID)
check "  and its fencing token" test "$token" -gt 0
ctl rm /one
check "  which rises, even in a directory that was made again" test "$(ctl elect /one printenv PACTFS_LOCK_ZXID)" -gt "$token"
pactctl=("$PACT_BIN/pactctl" -s "$SERVERS")
# shellcheck disable=SC2016  # for the command's shell
gives "the command reads its entry" 10.0.0.7 ctl elect -d 10.0.0.7 /one sh -c '"$@" get "$PACTFS_ENTRY"' sh "${pactctl[@]}"
gives "  and keeps the caller's variables" mine env TOKEN=mine "${pactctl[@]}" elect /one printenv TOKEN
token=$(ctl lock /outer printenv PACTFS_LOCK_ZXID)
nested=$(ctl lock /outer "${pactctl[@]}" elect /one printenv PACTFS_LOCK_ZXID)
check "an election under a lock has a token between those of the lock's other holders" \
    test "$token" -lt "$nested" -a "$nested" -lt "$(ctl lock /outer printenv PACTFS_LOCK_ZXID)"
check "a lock under an election leaves the entry's path" ctl elect /one "${pactctl[@]}" lock /inner printenv PACTFS_ENTRY
status_is 7 ctl elect /one sh -c 'exit 7'
exits 127 "nowhere: No such file" ctl elect /one nowhere
exits 2 "PATH COMMAND" ctl elect /one
exits 2 "elect: unknown option -x" ctl elect -x /one true
ctl create /file x >/dev/null
exits 1 "/file: not a directory" ctl elect /file true
gives "nobody stands any more" "" ctl ls /one
stop_ensemble
timeout -k 5 1 "$PACT_BIN/pactctl" -s "$SERVERS" elect /one true
check "a signal ends one that finds no replica" test $? = 124
finish
