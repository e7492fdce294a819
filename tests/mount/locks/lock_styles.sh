#!/bin/bash
# Each row of the table of styles in docs/locks.md: whether a second host is kept out, and what frees the lock after a crash.
# Label: reloading delays
# shellcheck disable=SC2016  # The hosts' shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
page=$(realpath "$(dirname "$0")/../../../docs/locks.md")
cd "$WORK" || exit 1
start_pactd
boot_host a -o session_timeout=300s
boot_host b -o session_timeout=300s
boot_host c -o session_timeout=4s

# Each style is a script that takes the lock $1 in the directory $0 without waiting, and then runs the other arguments.
lockf='import fcntl, os, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
os.set_inheritable(fd, True)
os.execvp(sys.argv[2], sys.argv[2:])'
export lockf
declare -A styles=(
    [flock]='exec flock -n -F "$0/$1" "${@:2}"'
    [lockf]='exec python3 -Sc "$lockf" "$0/$1" "${@:2}"'
    [mkdir]='mkdir "$0/$1" && exec "${@:2}"'
    [owned_mkdir]='mkdir "$0/{owner=$$}$1" && exec "${@:2}"'
    [excl]='set -C && : >"$0/$1" && exec "${@:2}"'
    [owned_excl]='set -C && : >"$0/{owner=$$}$1" && exec "${@:2}"'
    [link]=': >"$0/$1.$HOSTNAME" && ln "$0/$1.$HOSTNAME" "$0/$1" && exec "${@:2}"'
    [pid]='! kill -0 "$(cat "$0/$1")" && echo $$ >"$0/$1" && exec "${@:2}"'
    [checked]='exec 9>>"$0/$1" && flock -n 9 && [[ /dev/fd/9 -ef $0/$1 ]] && exec "${@:2}"'
)
takes() { on "$1" sync "$WORK/$1" && on "$1" bash -c "${styles[$2]}" "$WORK/$1" "${3:-$2}" true; } # HOST STYLE [NAME]
hold() {                                                                                           # HOST STYLE [NAME]
    local name=${3:-$2}
    spawn "$1" bash -c "${styles[$2]}" "$WORK/$1" "$name" sh -c ': >"$0"; exec sleep 1000' "$name.held" 2>/dev/null
    eventually test -e "$name.held" || fail "$2 is not taken"
}
kill_holder() { kill -KILL "$PROGRAM_PID" && wait "$SPAWNED"; } 2>/dev/null
rows=0
row() { # BEGINNING
    check "the page says: $1" grep -qF -- "| $1" "$page"
    rows=$((rows + 1))
}

row '`flock` | Yes. | The end of the process'
row '`fcntl`, `lockf` | Yes. | As for `flock`.'
row '`mkdir` | Yes. | Nothing. With `{owner=$$}`'
row '`O_EXCL`, `set -C` | Yes. | As for `mkdir`.'
row '`link`, as in `dotlockfile` | Yes, unless the program tests a pid'
row '`flock` on a file that is removed after use | Only if each holder checks'
freed=(flock lockf owned_mkdir owned_excl checked) left=(mkdir excl link)
for style in "${freed[@]}" "${left[@]}"; do
    hold a "$style"
    check "$style keeps another host out" not takes b "$style"
    kill_holder
    hold c "$style" "$style-crashed"
done
for style in "${freed[@]}"; do check "$style is freed by the end of the process" eventually takes b "$style"; done
crash_host c
for style in "${freed[@]}"; do check "$style is freed by the end of the session" eventually takes b "$style" "$style-crashed"; done
for style in "${left[@]}"; do
    check "$style outlasts the process" not takes b "$style"
    check "  and the session" not takes b "$style" "$style-crashed"
done

row 'A pid file | **No.**'
on a sh -c 'echo 30000 >/proc/sys/kernel/ns_last_pid' # No process of the other host has the holder's pid.
hold a pid
check "a pid file keeps out its own host" not takes a pid
check "  but no other" takes b pid

# The waiter has opened the file that the holder then removes, and a third job locks a new file.
for waiter in 'checked|flock 9 && [[ /dev/fd/9 -ef $0 ]]|1' 'unchecked|flock 9|0'; do
    IFS='|' read -r name script expected <<<"$waiter"
    hold a flock "removed-$name"
    holder=$PROGRAM_PID
    spawn b bash -c "exec 9>>\"\$0\" && $script" "$WORK/b/removed-$name"
    waiting=$SPAWNED
    eventually on b grep -qw waits "$WORK/b/.pact/locks"
    on a rm "$WORK/a/removed-$name" "removed-$name.held"
    hold a flock "removed-$name"
    kill "$holder"
    wait "$waiting"
    check "a waiter whose removed file is $name has status $expected beside the next holder" test $? = "$expected"
done 2>/dev/null

echo "# a default of {owner}, as docs/legacy-programs.md warns"
on a sh -c 'mkdir "$0" && echo "{owner}" >"$0/.pact/children"' "$WORK/a/run"
mkdir run
hold a excl run/excl
hold a mkdir run/mkdir
check "the lock of mkdir(1) vanishes under its holder" eventually takes b mkdir run/mkdir
check "a creator that keeps running keeps its lock" not takes b excl run/excl

check "each row of the table has a test" test "$(sed -n '/lock_styles.sh/,/^$/p' "$page" | grep -c '^|')" = $((rows + 2))
finish
