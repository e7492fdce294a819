#!/bin/bash
# A recipe that is told to end gives its command time to finish, but not for ever. A worker keeps its item.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1

# The work is done by a child of a shell that ends at once. The child needs longer than the job of a lost lock gets.
cat >job.sh <<'END'
(
    trap "$1" TERM
    echo started
    while :; do sleep 0.2; done
) 2>/dev/null &
trap 'exit 0' TERM
wait
END
polite='trap "" TERM; sleep 2; echo finished; exit'
declare -A pids
start() { # NAME COMMAND...
    setsid "${@:2}" >"$1" 2>"$1.said" </dev/null &
    pids[$1]=$!
    eventually grep -q started "$1" || fail "$1 does not start"
}
start_worker() { # NAME TRAP [WRAPPER...]
    put "$1" 1 2
    start "$1" "${@:3}" pactfs-recipes work-queue "$a/$1" work sh job.sh "$2"
}
container=(unshare --pid --fork --mount-proc)

for name in plain group hangup; do start_worker $name "$polite"; done
start_worker first "$polite" "${container[@]}"
start barrier "${container[@]}" pactfs-recipes double-barrier "$a/barrier" 1 sh job.sh "$polite"
start_worker deaf ''
start_worker deposed 'echo signalled'
mkdir "$a/web" && echo here >"$a/web/f"
reload='echo started; until [ -e told ]; do sleep 0.2; done; sleep 2; echo finished'
start reload "${container[@]}" pactfs-recipes config-reload "$a/web/f" sh -c "$reload"
start render pactfs-recipes config-render --reload "$reload" "$a/web" rendered cat f
start discovery pactfs-recipes service-discovery "$a/web" upstream sh -c "$reload"
start hanging pactfs-recipes config-reload "$a/web/f" sh job.sh ''

began=$SECONDS
for name in plain deaf deposed render discovery hanging; do kill "${pids[$name]}"; done
for name in first barrier reload; do kill "$(pgrep -P "${pids[$name]}")"; done
kill -- "-${pids[group]}"
kill -HUP "${pids[hangup]}"
touch told

eventually grep -q signalled deposed && rmdir "$a"/deposed/claims/*
check "a job that loses its claim meanwhile is killed" ends_with 143 "${pids[deposed]}"
timed check "  without the rest of its time" test $((SECONDS - began)) -le 5
check "the claim stays while a job ends" holders deaf/claims 1
for row in hangup:129 {plain,group,first,barrier,reload,render,discovery}:143; do
    name=${row%:*}
    check "$name: the recipe ends by its signal" ends_with "${row#*:}" "${pids[$name]}"
    check "  after its one command has finished" holds "$name" $'started\nfinished'
done
check "a job that ignores the signal is killed" ends_with 143 "${pids[deaf]}"
check "  not before 10 seconds" test $((SECONDS - began)) -ge 9
timed check "  and not much later" test $((SECONDS - began)) -le 12
for name in plain group hangup first deaf; do
    check "$name: both items stay" holders $name/items 2
    check "  and are free" nobody $name/claims
done
check "a reload that hangs is ended" ends_with 143 "${pids[hanging]}"
check "no process of a command stays" not pgrep -r R,S,D -f job.sh
finish
