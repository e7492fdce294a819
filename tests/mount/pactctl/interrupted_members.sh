#!/bin/bash
# The commands for sessions, members and restoring are killed halfway, and run twice at once.
# shellcheck disable=SC2016,SC2034,SC2317  # The steps are evaluated later.
# shellcheck source=tests/mount/pactctl/interrupted.common
. "$(dirname "$0")/interrupted.common"

echo "# sessions"
hold() {
    "${pactctl[@]}" lock -t 1s /job sleep infinity &
    eventually holder && session=$(holder)
}
holder() { ctl locks | awk '$NF == "/job" { print $(NF - 2) }' | grep .; }
atomic hold 'holder | wc -l' 'sessions end $session'

echo "# restore"
ctl create /kept 1 >/dev/null && ctl backup backup >/dev/null && ctl create /later 2 >/dev/null
stop 1
cp -a 1 saved
revive() {
    flock -n 1/data/lock true || return 0
    [[ ! ${REPLICA_PIDS[1]:-} ]] || replica_has_ended 1
    start 1
}
old_data() {
    [[ ! ${REPLICA_PIDS[1]:-} ]] || stop 1 2>/dev/null
    rm -r 1 && cp -a saved 1 && start 1 && eventually have_voters 1
}
restores() { # STRACE_OPTION...
    old_data
    (strace -fo /dev/null "$@" "${pactctl[@]}" restore --force backup; exit) &>/dev/null
    local status=$?
    ctl restore --force backup >again 2>&1 || fail "$*: $(<again)"
    is_restored || fail "$* leaves $(ls -A 1 1/data)"
    return $status
}
is_restored() {
    replica_has_ended 1 && start 1 && eventually have_voters 1 && [[ $(ctl ls / | xargs) == 'job kept' ]] &&
        grep -rqa later 1/data/former-2* && [[ -z $(find 1 -name '*.tmp' -o -name '*partial' -o -name '.stag*') ]]
}
for call in kill fsync renameat unlinkat; do
    for ((n = 1; ; n++)); do
        restores -e trace=/^$call -e inject=/^$call:signal=KILL:when=$n
        (($? == 137)) || break
    done
    check "restore, killed before each $call" test $n -gt 1
done
old_data
ctl restore --force backup &>/dev/null &
ctl restore --force backup &>/dev/null
wait $!
check "restore, twice at once" is_restored

echo "# members"
join_members 2 3
place=3=127.0.0.3:7281:7181
members() { ctl log | grep -oE ' members (add|remove) 3' | tail -n 1; }
add() { ctl member add "$place"; eventually have_voters 1 2 3; }
atomic add members 'member remove 3'
resumable 'ctl member remove 3' members "member add $place"
# The replica stays where it is, and the list gets a wrong port for it.
replacement() { ctl log | grep ' members replace 3' | tail -n 1 | grep -c :7281:; }
is_misplaced() { ctl status | grep -q 127.0.0.3:7189; }
misplace() {
    "${pactctl[@]}" member replace 3=127.0.0.3:7289:7189 &
    eventually is_misplaced
    kill_hard $!
}
atomic misplace replacement "member replace $place"
check "all members vote" eventually have_voters 1 2 3
stop 1 2 3
finish
