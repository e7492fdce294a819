#!/bin/bash
# flock and fcntl locks are the cluster's: three hosts with one replica exclude each other as processes of one machine do
# on a local filesystem, in the order in which they asked, and nothing that ends leaves a lock or a waiter behind.
# Label: default fast essential sample reloading delays
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

start_pactd
for name in a b c; do new_host $name && mount_on $name; done
a=$WORK/a b=$WORK/b c=$WORK/c
ways() { on "$1" "$PACT_TESTS/lock_ways" "${@:2}"; } # HOST WAY FILE...
put() { on a tee "$1" <<<"$2" >/dev/null; }             # FILE TEXT
says() { [[ $("${@:2}" 2>&1) == "$1" ]]; }
settle() { sync "$a" "$b" "$c"; }
# lines N PATTERN: .pact/locks on mount c has so many lines of that pattern
lines() { [[ $(grep -c -- "$2" "$c/.pact/locks") == "$1" ]]; }
clean() { [[ ! -s $c/.pact/locks ]]; }
token() { getfattr --absolute-names --only-values -n user.pact.lock_zxid "$1"; }

# hold NAME HOST COMMAND...: runs it there until `let_go NAME` ends its input; its output is $WORK/NAME
declare -A HELD_BY=() PROGRAMS=()
hold() {
    local name=$1
    shift
    rm -f "$WORK/$name" "$WORK/$name.in"
    mkfifo "$WORK/$name.in"
    spawn "$@" < <(exec cat "$WORK/$name.in") >"$WORK/$name" 2>&1
    HELD_BY[$name]=$SPAWNED PROGRAMS[$name]=$PROGRAM_PID
}
let_go() {
    : >"$WORK/$1.in"
    wait "${HELD_BY[$1]}" 2>/dev/null
}
# With all its children, which have inherited what it holds.
kill_held() {
    local pids
    mapfile -t pids < <(echo "${PROGRAMS[$1]}" && pgrep -P "${PROGRAMS[$1]}")
    kill -9 "${pids[@]}"
    let_go "$1"
}
# A flock that says so when it is held.
hold_flock() { # NAME HOST [OPTION...]
    hold "$1" "$2" flock "${@:3}" "$WORK/$2/l" sh -c 'echo locked; exec cat'
}
got() { grep -q locked "$WORK/$1"; }

echo "# exclusion"
hold_flock holder a
check "one host locks" eventually got holder
check "another cannot" not on b flock -n "$b/l" true
check "nor itself once more" not on a flock -n "$a/l" true
check "not even shared" not on c flock -n -s "$c/l" true
check "who holds it is shown" eventually lines 1 "^l flock exclusive holds a $(inner_pid "${PROGRAMS[holder]}") [-0-9T:.]*Z 0-end 0x[0-9a-f]* flock$"
check "also as a directory's" test -z "$(on a mkdir "$a/d"; sync "$b"; cat "$b/d/.pact/locks")"
check "pactctl locks shows it with its path" grep -qE "^flock exclusive holds .* 0-end .* flock +/l$" <(ctl locks)
check "as JSON, too" grep -qE '^\{"path":"/l","id":[0-9]+,"kind":"flock","exclusive":true,"waits":false,.*"command":"flock",.*"start":0,"end":null,"zxid":[1-9][0-9]*\}$' <(ctl --json locks)
check "pactctl sessions counts it" grep -q '"locks":1}' <(ctl --json sessions)
check "and as text" test "$(ctl sessions | awk '$NF == 1' | wc -l)" == 1
let_go holder
check "let go, it is free" eventually on b flock -n "$b/l" true # the kernel does not wait for a close's RELEASE
check "and nothing is left" eventually clean

hold_flock r1 a -s
hold_flock r2 b -s
check "two share" eventually eval "got r1 && got r2"
check "a writer cannot" not on c flock -n "$c/l" true
hold_flock writer c
check "it waits" eventually lines 1 '^l flock exclusive waits'
check "and no reader starves it" not on a flock -n -s "$a/l" true
hold_flock r3 a -s
eventually lines 2 waits
let_go r1
let_go r2
check "it is first" eventually got writer
check "the later reader is not" not got r3
let_go writer
check "but then" eventually got r3
let_go r3

echo "# in the order of asking"
hold_flock first a
eventually got first
: >"$WORK/order"
for i in 1 2 3 4 5 6; do
    host=$(cut -c $((i % 3 + 1)) <<<abc)
    on "$host" flock "$WORK/$host/l" sh -c "echo $i >>$WORK/order" &
    waiters[i]=$!
    eventually lines $i 'exclusive waits'
done
let_go first
wait "${waiters[@]}"
check "six waiters on three mounts are served in order" says "1 2 3 4 5 6" xargs <"$WORK/order"
check "the token grows with each acquisition" eval "
    last=0
    for i in 1 2 3 4 5; do
        now=\$(on a flock $a/l sh -c 'sync $b && getfattr --absolute-names --only-values -n user.pact.lock_zxid $b/l') &&
            ((now > last)) || exit 1
        last=\$now
    done"
# Mount c may not have seen the last lock yet, and mount a may see its release later than c does.
settle
eventually clean
settle
check "nobody holds it: 0" test "$(token "$a/l")" == 0

echo "# waits that end"
hold_flock holder a
eventually got holder
start=$(date +%s%N)
check "flock -w gives up" not on b flock -w 0.3 "$b/l" true
check "after its time" test $((($(date +%s%N) - start) / 1000000)) -ge 300
check "and no trace is left" eval "settle; lines 0 waits"
spawn b flock "$b/l" true
eventually lines 1 waits
kill -INT "$PROGRAM_PID" # a background process ignores it
kill -TERM "$PROGRAM_PID"
wait "$SPAWNED" 2>/dev/null
check "a waiter that is terminated leaves none" eval "settle; lines 0 waits"
spawn b flock "$b/l" true
eventually lines 1 waits
kill -9 "$PROGRAM_PID"
wait "$SPAWNED" 2>/dev/null
check "nor one that is killed" eventually lines 0 waits
hold timer b "$PACT_TESTS/lock_ways" restart "$b/l" 5
eventually lines 1 waits
on c flock "$c/l" sh -c "echo late >>$WORK/timer" &
late=$!
eventually lines 2 waits
eventually grep -q five "$WORK/timer"
let_go holder
check "a waiter with SA_RESTART timers" eventually got timer
check "has kept its place through them" not grep -q late "$WORK/timer"
check "which came" test "$(sed -n 's/^locked //p' "$WORK/timer")" -ge 5
let_go timer
wait "$late"

echo "# holders that end"
hold_flock holder a
eventually got holder
check "another waits" eval "hold_flock next b; eventually lines 1 waits"
kill_held holder
check "kill -9 of the holder hands over" eventually got next
let_go next
hold fcntl a "$PACT_TESTS/lock_ways" lock "$a/p" w 10 5
eventually got fcntl
check "an fcntl lock" says EAGAIN ways b try "$b/p" r 14 1
check "only of its range" says OK ways b try "$b/p" w 15 1
check "and not for flock" on c flock -n "$c/p" true
hold waiter c "$PACT_TESTS/lock_ways" lock "$c/p" w 0 12
check "the range is shown" eventually lines 1 '^p posix exclusive holds .* 10-14 0x'
check "the waiter's, too" eventually lines 1 '^p posix exclusive waits .* 0-11 0x0'
kill_held fcntl
check "killed, it hands over" eventually got waiter
let_go waiter
hold ended a "$PACT_TESTS/lock_ways" unlocked "$a/p"
check "F_UNLCK with the file open" eventually grep -q unlocked "$WORK/ended"
check "is enough" says OK ways b try "$b/p" w
let_go ended
hold_flock holder a
eventually got holder
stop_reloads "$(mount_pid "$a")"
kill -9 "$(supervisor_on a)"
wait "$(mount_pid "$a")" 2>/dev/null
umount -l "$a"
unset "MOUNT_PIDS[$a]"
let_go holder
mount_on a
check "a mount that was killed and started again frees what it held" on b flock -w 60 "$b/l" true
hold_flock holder a
eventually got holder
umount -l "$a"
let_go holder
wait "$(mount_pid "$a")"
check "so does one that is unmounted, at once" on b flock -w 2 "$b/l" true
unset "MOUNT_PIDS[$a]"
mount_on a

echo "# as on a local filesystem"
local_file=$(mktemp /dev/shm/pact-locks-XXXXXX)
trap 'rm -f "$local_file"; cleanup' EXIT
put "$a/f" x
settle
random() { # FILE...
    "${WITHIN[@]}" timeout 120 "$PACT_TESTS/lock_random" "$RANDOM" "$(repeated 5000)" "$local_file" "$@" ||
        fail "fcntl locks differ from the local filesystem's: $*"
}
enter_host a
check "1,000 random fcntl locks, two processes of one mount" random "$a/f" "$a/f"
# The cases in which one process uses two mounts need both on its host.
start_mount "$WORK/a2"
WITHIN=()
check "of two hosts" random "$(path_on a "$a/f")" "$(path_on b "$b/f")"
check "three of three hosts" random "$(path_on a "$a/f")" "$(path_on b "$b/f")" "$(path_on c "$c/f")"
check "EDEADLK, on one mount" ways a deadlock "$a/x" "$a/y"
check "open file description locks" ways a ofd "$a/o"
check "conversions" ways b convert "$b/v"
check "one description's two users" says OK ways a shared "$a/s"
check "an interrupted wait takes nothing of what is got after it" says OK ways a interrupted "$a/i"
check "nor of what was there before it" says OK ways a upgrade "$a/u"
check "what was held before it is held as before, byte by byte" says OK on a "$PACT_TESTS/lock_undone" "$a/undone"
put "$a/w" first
sync "$a" "$WORK/a2"
check "what is written under a lock is there for the next holder" ways a written "$a/w" "$WORK/a2/w"
check "what a close lets go is free for whoever asks next, without waiting" ways a again "$a/again" "$(repeated 5000)"
# Each command that the holder runs inherits the descriptor, and closes it when it ends.
# shellcheck disable=SC2016  # The host's shell expands these.
on a bash -c 'exec 9<>"$0"; flock 9; until [[ -e $1 ]]; do /bin/true; done' "$a/script" "$WORK/script-ends" &
script=$!
check "a script holds a lock while it runs commands" eventually not on b timeout 10 flock -n "$b/script" true
ended=0
on a timeout 10 flock -n "$a/script" true || ended=$?
check "who would not wait for it is refused: status 1 (is $ended)" test "$ended" == 1
touch "$WORK/script-ends"
wait "$script"
check "python's lockf" on a python3 -c "
import fcntl
f, g = open('$a/f', 'r+'), open('$a/f', 'r+')
fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB, 4, 2)
fcntl.lockf(f, fcntl.LOCK_UN)
fcntl.flock(g, fcntl.LOCK_EX | fcntl.LOCK_NB)"

echo "# a file that loses its name"
check "is locked as before, by who has it open" says OK ways a removed "$a/gone" "$WORK/a2/gone"
check "nothing is left of that" eventually clean
daemons() { # 4 on three mounts
    local i pids=() status=0
    for i in a b c a; do
        ways "$i" daemon "$WORK/$i/daemon.pid" "$WORK/alone" "$(repeated 200)" &
        pids+=($!)
    done
    for i in "${pids[@]}"; do wait "$i" || status=1; done
    return "$status"
}
check "who holds the lock, and finds that the name is still this file, is alone" daemons

echo "# counters"
count() { # KIND: 20 processes on three mounts
    local i pids=() status=0 rounds host
    rounds=$(repeated 100)
    put "$a/n-$1" 000000000
    settle
    for ((i = 0; i < 20; i++)); do
        host=$(cut -c $((i % 3 + 1)) <<<abc)
        ways "$host" count "$WORK/$host/n-$1" "$rounds" "$1" &
        pids+=($!)
    done
    for i in "${pids[@]}"; do wait "$i" || status=1; done
    settle
    ((status == 0 && 10#$(<"$b/n-$1") == 20 * rounds))
}
check "20 processes on 3 mounts, guarded by flock: exact" count flock
check "guarded by fcntl: exact" count fcntl
check "and nothing is left" eventually clean

echo "# who comes and goes in every way"
come_and_go() { # SEED
    local host mnt i names=(a b c)
    RANDOM=$1
    for ((i = $(repeated 100); i > 0; i--)); do
        host=${names[RANDOM % 3]}
        mnt=$WORK/$host
        case $((RANDOM % 5)) in
        0) on "$host" timeout -s KILL 0.0$((RANDOM % 9 + 1)) flock "$mnt/l" sleep 0.01 ;;
        1) on "$host" flock -w 0.0$((RANDOM % 9 + 1)) "$mnt/l" true ;;
        2) on "$host" flock -s "$mnt/l" true ;;
        3) on "$host" timeout -s INT 0.0$((RANDOM % 9 + 1)) "$PACT_TESTS/lock_ways" lock "$mnt/l" w $((RANDOM % 10)) 5 ;;
        4) on "$host" timeout -s KILL 0.$((RANDOM % 3 + 1)) "$PACT_TESTS/lock_ways" restart "$mnt/l" 3 ;;
        esac
    done
} </dev/null >/dev/null 2>&1
guests=()
for i in {1..8}; do
    come_and_go $((PACT_SEED + i)) &
    guests+=($!)
done
wait "${guests[@]}"
check "killed, interrupted, timed out: nothing is left" eventually clean
check "and it is free" on a flock -w 60 "$a/l" true

echo "# what cannot be locked"
check "a control file" not on a flock -n "$a/.pact/stat" true
check "a directory's data: the directory" on a flock -n "$a/d/.pact/data" grep -q '^\. flock' "$a/d/.pact/locks"
stop_mount "$c"
mount_on c -o ro
check "on a mount that is ro: EROFS" grep -q 'Read-only file system' < <(on c flock -n "$c/l" true 2>&1)
for name in a a2 b c; do stop_mount "$WORK/$name"; done
stop_pactd
finish
