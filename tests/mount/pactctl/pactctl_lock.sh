#!/bin/bash
# pactctl lock runs one command at a time in the whole cluster, in the order of the requests. flock on a mount competes
# for the same lock. A command never outlives its lock.
. "$(dirname "$0")/../support/pactctl.common"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
start_pactd
start_mount "$WORK/mnt"
mnt=$WORK/mnt
hosts=(a b c)
for host in "${hosts[@]}"; do boot_host "$host"; done
ctl_on() { on "$1" "$PACT_BIN/pactctl" -s "$SERVERS" "${@:2}"; } # HOST ARGUMENT...

# begin ARGUMENT...: pactctl lock in the background; sets PID
begin() {
    "$PACT_BIN/pactctl" -s "$SERVERS" lock "$@" &
    PID=$!
}
# begin_on HOST ARGUMENT...: the same on another host; PID is for `wait`, and PROGRAM_PID for `kill`
begin_on() {
    spawn "$1" "$PACT_BIN/pactctl" -s "$SERVERS" lock "${@:2}"
    PID=$SPAWNED
}
# ends STATUS PID
ends() {
    local got=0
    wait "$2" || got=$?
    check "  its exit status is $1 (is $got)" test "$got" = "$1"
}
waiting() { [[ $(ctl locks | grep -c ' waits ') == "$1" ]]; }
holding() { [[ $(ctl locks | grep -c ' holds ') == "$1" ]]; }

echo "# the command"
gives "it runs, with a file made for the lock" "a  b" ctl lock /locks/new echo "a  b"
gives "  the file" "new" ctl ls /locks
gives "what follows the path is the command's" "x --json -n -s" ctl lock /locks/new echo x --json -n -s
gives "  and -- may stand before it" "x" ctl lock -n /locks/new -- echo x
gives "its input" "typed" ctl lock /l cat <<<typed
status_is 7 ctl lock /l sh -c 'exit 7'
status_is 0 ctl lock /l true
status_is 143 ctl lock /l sh -c 'kill $$'
exits 127 "nowhere: No such file or directory" ctl lock /l nowhere
exits 126 "/etc/passwd: Permission denied" ctl lock /l /etc/passwd
exits 2 "PATH COMMAND" ctl lock /l
exits 2 "PATH COMMAND" ctl lock /l --
exits 2 "lock: -w takes a number of seconds" ctl lock -w soon /l true
exits 2 "lock: -E takes an exit status from 0 to 255" ctl lock -E 256 /l true
exits 2 "a path is empty" ctl lock '' true
exits 1 "/l/below: not a directory" ctl lock /l/below true
ln -s l "$mnt/link"
exits 1 "/link is a symbolic link" ctl lock /link true
exits 1 "/link/below: not a directory" ctl lock /link/below true
gives "a directory can be locked" x ctl lock /locks echo x
# shellcheck disable=SC2016  # for the command's shell
open_files=(sh -c 'cd /proc/$$/fd && echo *')
gives "open files are those of who called" "$("${open_files[@]}" 9</dev/null)" ctl lock /l "${open_files[@]}" 9</dev/null
gives "  and so is their limit" 77 bash -c 'ulimit -Sn 77; "$@"' - "$PACT_BIN/pactctl" -s "$SERVERS" lock /l bash -c 'ulimit -Sn'
# shellcheck disable=SC2016
token=$(ctl lock /l sh -c 'echo $PACTFS_LOCK_ZXID')
# shellcheck disable=SC2016
check "a token that grows" test "$(ctl lock /l sh -c 'echo $PACTFS_LOCK_ZXID')" -gt "$token"

exits 2 "lock: -t takes a duration from 1s to 300s" ctl lock -t 0.5 /l true
check "-t sets the timeout of the session" grep -q '"timeout_ms":77000' <(ctl lock -t 77 /l "$PACT_BIN/pactctl" -s "$SERVERS" -j sessions)
# shellcheck disable=SC2016
daemon=(sh -c 'setsid sleep 1000 >/dev/null & echo $!')
check "what outlives the command is ended" has_exited "$(ctl lock /l "${daemon[@]}")"
check "  but not with -o" kill "$(ctl lock -o /l "${daemon[@]}")"
exits 1 "is not in a mount of pactfs" ctl hold "$WORK" true
freeze "$(worker_of "$(mount_pid "$mnt")")"
gives "-m waits for no mount" x ctl lock -m /l echo x
kill -CONT "$(worker_of "$(mount_pid "$mnt")")"

echo "# with flock on a mount"
mkfifo "$WORK/go"
begin_on a /l sh -c "cat '$WORK/go'"
check "pactctl holds it" eventually holding 1
check "  locks tells who: the command's name, and pactctl's pid" grep -q " a  *$(inner_pid "$PROGRAM_PID") .* sh  */l\$" <(ctl locks)
check "  flock does not get it" not on b flock -n "$WORK/b/l" true
status_is 1 ctl_on c lock -n /l true
check "  and says nothing" test ! -s "$WORK/out"
status_is 75 ctl_on c lock -n -E 75 /l true
status_is 0 ctl_on c lock -n -E 0 /l false
status_is 1 ctl_on c lock -w 0.2 /l true
status_is 1 ctl_on c lock -w 0 /l true
status_is 1 ctl_on c lock -sn /l true
echo >"$WORK/go"
ends 0 "$PID"
check "  flock gets it" on b flock -n "$WORK/b/l" true
b_holds() { ctl locks | grep -qE "$1 +holds +b "; }
# The script takes its next step at each line from the FIFO.
# shellcheck disable=SC2016
spawn b sh -c 'exec 7<>"$0" 8<"$1"; flock 8; read -r _ <&7; flock -u 8; read -r _ <&7; flock -s 8; read -r _ <&7' "$WORK/go" "$WORK/b/l"
script=$SPAWNED
eventually b_holds exclusive
check "flock has it: pactctl does not get it" not ctl_on c lock -n /l true
begin_on a /l true
check "  it waits" eventually waiting 1
echo >"$WORK/go"
ends 0 "$PID"
echo >"$WORK/go"
eventually b_holds shared
check "shared, by both" ctl_on c lock -sn /l true
check "  not exclusively" not ctl_on c lock -n /l true
echo >"$WORK/go"
wait "$script"
eventually holding 0

echo "# first come, first served"
begin_on a /l sh -c "cat '$WORK/go'"
pids=("$PID")
for i in 1 2 3 4; do
    eventually waiting $((i - 1))
    begin_on "${hosts[i % 3]}" /l sh -c "echo $i >>'$WORK/order'"
    pids+=("$PID") programs[i]=$PROGRAM_PID
done
eventually waiting 4
kill "${programs[2]}"
ends 143 "${pids[2]}"
check "one that is ended gives up its place" waiting 3
echo >"$WORK/go"
for i in 0 1 3 4; do wait "${pids[i]}"; done
gives "the others come in order" $'1\n3\n4' cat "$WORK/order"

echo "# the file is replaced while somebody waits for it"
begin_on a /l sh -c "cat '$WORK/go'"
first=$PID
eventually holding 1
begin_on b /l sh -c "cat '$WORK/go'"
eventually waiting 1
ctl rm /l
ctl create /l new >/dev/null
echo >"$WORK/go"
ends 0 "$first"
locks_new() { ctl locks | grep -q ' holds .* /l$'; }
check "the new one is locked" eventually locks_new
echo >"$WORK/go"
ends 0 "$PID"

echo "# signals"
begin /l sh -c "trap 'echo heard >\"$WORK/heard\"; exit 5' TERM; echo >'$WORK/go'; while :; do sleep 0.1; done"
read -r <"$WORK/go"
kill "$PID"
ends 5 "$PID"
gives "the command hears of it" heard cat "$WORK/heard"
begin /l sh -c "echo \$\$ >'$WORK/go'; exec sleep 1000"
read -r child <"$WORK/go"
kill_hard "$PID"
check "pactctl is killed: the command ends, too" eventually has_exited "$child"

echo "# the session is lost"
check "the lock of the killed one goes with its session" ctl_on a lock -w 60 /l true
# This command ignores SIGTERM, and has started a child.
begin /l sh -c "trap '' TERM; sleep 1000 & echo \$\$ \$! >'$WORK/go'; wait; sleep 1000" 2>"$WORK/lost"
read -r child grandchild <"$WORK/go"
freeze "$PACTD_PID"
ends 1 "$PID"
kill -CONT "$PACTD_PID"
check "  it says why" grep -qx 'pactctl: /l: the session was lost: sh is ended' "$WORK/lost"
check "  the command has ended" has_exited "$child"
check "  with all that it had started" has_exited "$grandchild"
check "the next one gets the lock" ctl_on a lock -w 60 /l true
stop_mount "$mnt"
stop_pactd
exits 1 "no replica can be reached" timeout 60 "$PACT_BIN/pactctl" -s "$SERVERS" lock /l true
finish
