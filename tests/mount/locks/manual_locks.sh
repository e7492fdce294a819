#!/bin/bash
# Each lock of docs/locks.md, as the page has it, with contenders on three hosts: in turns, with a killed holder, with a holder
# that is cut off, and in an outage. All locks go through each trouble at once, each in a directory of its own.
# This test runs without reloads, because its sessions time out after 4 s.
# Label: delays
# shellcheck disable=SC2016  # The jobs' shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
root=$(realpath "$(dirname "$0")/../../..")
PATH=$PACT_BIN:$PATH
cd "$WORK" || exit 1
shopt -s nullglob

cp "$root"/examples/basic/{fair-lock,fair_lock.py} .
"$root/tests/mount/locks/fair_script" >three-lines
{
    echo 'import subprocess, sys'
    example locks.md 'import fair_lock' | sed "s,'/mnt/pact/locks/backup',sys.argv[1],; s/print(.*/subprocess.run(sys.argv[2:], check=True)/"
} >with_lock.py
# Prints the first words of the command that begins with the text.
shown() { example "$1" "\$ $2" | grep -m 1 -F "\$ $2" | cut -d ' ' -f "2-$(($3 + 1))"; } # PAGE TEXT WORDS
declare -A locks=(
    [flock]=$(shown locks.md flock 2)
    [daemon]=$(shown legacy-programs.md 'flock -n -F' 4 | sed 's/ -n//')
    [recipe]=$(shown locks.md pactfs-queue-lock 2)
    [lines]="sh $WORK/three-lines /mnt/pact/locks/backup"
    [shell]="sh $WORK/fair-lock /mnt/pact/locks/backup"
    [python]="/usr/bin/python3 -B $WORK/with_lock.py /mnt/pact/locks/backup"
    [lock]=$(shown locks.md 'pactctl lock' 3 | sed 's,/,-t 4s /lock/,')
    [elect]=$(shown locks.md 'pactctl elect' 3 | sed 's,/,-t 4s /elect/,')
)

start_pactd
for host in a b c; do
    boot_far_host $host -o session_timeout=4s,outage_wait=2s,lost=SIGTERM
done
on a mkdir "${!locks[@]}" "$WORK/a/"{flock,daemon,recipe,lines,shell,python,lock,elect} || fail "there are no directories"
for host in b c; do on $host sync "$WORK/$host"; done

# contend HOST LOCK NAME SCRIPT: the script gets the lock's local directory as $0, and the name as $1.
declare -A waited=() pids=()
contend() {
    local words
    read -ra words <<<"${locks[$2]//\/mnt\/pact/$WORK/$1/$2}"
    PACTFS_SERVERS=127.0.0.1:$(<".$1.port") spawn "$1" "${words[@]}" sh -c "$4" "$WORK/$2" "$3" &>"$2/$3.said"
    waited[$2.$3]=$SPAWNED pids[$2.$3]=$PROGRAM_PID
}
ends_well() { eventually has_exited "${waited[$1]}" && wait "${waited[$1]}"; } # LOCK.NAME
ends_badly() { eventually has_exited "${waited[$1]}" && ! wait "${waited[$1]}"; }
# A local lock shows whether any process of another job is left.
holds='exec flock -n -F "$0/alone" sh -c ": >$0/$1.runs; exec sleep 1000"'
follows='exec flock -n "$0/alone" touch "$0/$1.runs"'
is_queued() { # LOCK
    local entries=("$WORK/b/$1"/*/[0-9]* "$WORK/b/$1"/locks/*/[0-9]*)
    ((${#entries[@]} > 1)) || on b grep -qw waits "$WORK/b/$1/.pact/locks"
}
hold_and_wait() { # HOST NAME
    local lock
    for lock in "${!locks[@]}"; do contend "$1" "$lock" "$2" "$holds"; done
    for lock in "${!locks[@]}"; do
        eventually test -e "$lock/$2.runs" || fail "$lock is not taken: $(<"$lock/$2.said")"
        contend b "$lock" "after-$2" "$follows"
    done
    for lock in "${!locks[@]}"; do eventually is_queued "$lock" || fail "nobody waits for $lock"; done
}

echo "# in turns"
for lock in "${!locks[@]}"; do
    for name in {a,b,c}{1,2}; do
        contend "${name:0:1}" "$lock" "$name" 'echo "$1" >>"$0/turns"; sleep 0.05; echo "$1" >>"$0/turns"'
    done
    for name in {a,b,c}{1,2}; do ends_well "$lock.$name" || fail "$lock fails: $(<"$lock/$name.said")"; done
    check "$lock: six jobs run one at a time, and print nothing" test "$(uniq "$lock/turns" | wc -l)$(cat "$lock"/*.said)" = 6
done

echo "# a holder is killed"
hold_and_wait a killed
for lock in "${!locks[@]}"; do
    check "$lock: the waiter waits, and prints nothing" test ! -e "$lock/after-killed.runs" -a ! -s "$lock/after-killed.said"
    pkill -KILL -g "${pids[$lock.killed]}"
    check "  and runs alone when the holder is killed" ends_well "$lock.after-killed"
done 2>/dev/null

echo "# a holder is cut off"
hold_and_wait c cut
cut_link c
for lock in "${!locks[@]}"; do
    check "$lock: the next holder is alone" ends_well "$lock.after-cut"
    check "  and the old holder fails" ends_badly "$lock.cut"
done
check "the shell's lock tells of the loss" grep -q 'the lock may have been lost' shell/cut.said

echo "# an outage"
eventually is_in_state c expired
for lock in flock daemon recipe lines shell python; do contend c $lock outage "$follows"; done
for lock in flock daemon recipe lines shell python; do
    check "$lock: the contender fails" ends_badly $lock.outage
    check "  without its job" test ! -e $lock/outage.runs
done
check "  because its mkdir has failed" grep -q 'cannot join the queue' shell/outage.said
for lock in lock elect; do contend c $lock outage "$follows"; done
for lock in lock elect; do check "$lock: the job does not start" not happens_within 1 test -e $lock/outage.runs; done
mend_link c

echo "# the two files"
as_shown() { sed "s,/mnt/pact,$WORK/$1,g" "$3" | on "${4:-a}" "$2" -; } # DIRECTORY PROGRAM FILE [HOST]
for row in 'sh fair-lock' 'bash fair-lock' '/usr/bin/python3 fair_lock.py'; do
    read -r program file <<<"$row"
    check "$row holds the lock" test "$(as_shown a "$program" "$file" 2>&1)" = 'I hold the lock'
    check "  but not where nothing is mounted" test -z "$(as_shown bare "$program" "$file" 2>/dev/null)"
    check "  nor where mkdir fails" test -z "$(as_shown fair-lock "$program" "$file" 2>/dev/null)"
done
exits_with() { "${@:2}"; (($? == $1)); }
check "the shell's lock has its job's status" exits_with 3 on a sh fair-lock "$WORK/a/queue" sh -c 'exit 3'
check "  or 75, if its entry was taken away" exits_with 75 on a sh fair-lock "$WORK/a/queue" sh -c 'rmdir "$0"/0*' "$WORK/a/queue"
check "Python's lock raises LockLost then" grep -q 'LockLost.*may have been lost' \
    <(on a /usr/bin/python3 -B with_lock.py "$WORK/a/queue" sh -c 'rmdir "$0"/0*' "$WORK/a/queue" 2>&1)

spawn a sh fair-lock "$WORK/a/orphan" sh -c 'echo $$ >job; exec sleep 1000'
eventually test -s job || fail "the job does not start"
kill -KILL "$PROGRAM_PID"
wait "$SPAWNED" 2>/dev/null
spawn b sh fair-lock "$WORK/b/orphan" touch next
check "the job keeps the shell's lock if the script alone is killed" not happens_within 1 test -e next
on a kill "$(<job)"
check "  until the job ends" eventually test -e next
wait "$SPAWNED"
finish
