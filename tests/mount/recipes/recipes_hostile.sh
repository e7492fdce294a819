#!/bin/bash
# The recipes where things go wrong: a place or a session is lost, names are alike, or COMMAND fails or reads what it should not.
# No recipe does what it must not, hangs or is silent. recipes_follow.sh has the replaced paths and mounts.
SEPARATE_HOSTS=1
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"

says() { [[ $(<"$WORK/heard") == *"$1"* && $(wc -l <"$WORK/heard") == 1 ]]; } # in one line
contained() { # as `on`, with process number 1: as in a container
    local recipe=$2 mount=${mounts[$1]}
    enter_host "m$1"
    shift 2
    exec "${WITHIN[@]}" unshare --pid --fork --kill-child "$recipes/$recipe" "${@//@/$mount}"
}
arguments_of() { # RECIPE: sets `arguments` to what it has before its command
    arguments=()
    case $1 in shared-lock) arguments=(write) ;; semaphore) arguments=(1) ;; esac
}

echo "# a place is lost"
for recipe in queue-lock shared-lock semaphore leader-election; do
    arguments_of $recipe
    on 0 $recipe @/lost-$recipe "${arguments[@]}" sleep 1000 &
    holder=$!
    check "$recipe: one is in" eventually holders lost-$recipe 1
    on 1 $recipe @/lost-$recipe "${arguments[@]}" touch "$WORK/ran" 2>"$WORK/heard" &
    waiter=$!
    check "one waits" eventually holders lost-$recipe 2
    sync "$c" && on_host 2 rmdir "$c/lost-$recipe"/0000000001-*
    check "its place is removed: it fails at once" ends_with 1 $waiter
    check "and says why" says "$recipe: the place in "
    kill_recipe $holder
done
on 0 double-barrier @/lost-double 2 touch "$WORK/ran" 2>"$WORK/heard" &
waiter=$!
check "double-barrier: one waits" eventually holders lost-double 1
sync "$c" && on_host 2 rmdir "$c"/lost-double/*
check "its place is removed: it fails" ends_with 1 $waiter
check "and says why" says 'double-barrier: the place in '
check "none of them ran its command" test ! -e "$WORK/ran"
on 0 two-phase-commit @/lost-tx coordinate 2 >"$WORK/heard" &
coordinator=$!
check "two-phase-commit: a coordinator" eventually test -d "$c/lost-tx/votes"
on_host 2 rmdir "$c/lost-tx/coordinator"
check "its place is removed: it fails" ends_with 1 $coordinator
check "as all abort" holds "$WORK/heard" abort

echo "# a session is lost"
holding=() waiters=()
new_host m3
mount_on m3 -o session_timeout=2s
mounts+=("$WORK/m3")
for recipe in queue-lock shared-lock semaphore leader-election; do
    arguments_of $recipe
    on 0 $recipe @/session-$recipe "${arguments[@]}" sleep 1000 &
    holding+=($!)
    check "$recipe: one is in" eventually holders session-$recipe 1
    on 3 $recipe @/session-$recipe "${arguments[@]}" touch "$WORK/ran" 2>"$WORK/heard-$recipe" &
    waiters+=($!)
    check "one waits" eventually holders session-$recipe 2
done
worker=$(worker_on m3)
freeze "$worker"
for recipe in queue-lock shared-lock semaphore leader-election; do
    check "$recipe: its mount is silent: the place goes" eventually holders session-$recipe 1
done
for holder in "${holding[@]}"; do kill_recipe "$holder"; done
kill -CONT "$worker"
for recipe in queue-lock shared-lock semaphore leader-election; do
    check "$recipe: it fails" ends_with 1 "${waiters[0]}"
    waiters=("${waiters[@]:1}")
    mv "$WORK/heard-$recipe" "$WORK/heard"
    check "and says why" says "$recipe: the place in "
done
check "none of them ran its command" test ! -e "$WORK/ran"
stop_mount "$WORK/m3"

echo "# names that are alike"
mkfifo "$WORK/gate"
on 0 queue-lock @/alike sh -c "read -r x <'$WORK/gate'" &
pids=($!)
check "one holds the lock" eventually holders alike 1
# shellcheck disable=SC2016  # the inner shell's
for host in db eu-db db db; do
    HOSTNAME=$host contained 1 queue-lock @/alike sh -c 'echo in >>"$0"; sleep 0.02; echo out >>"$0"' "$WORK/alike" &
    pids+=($!)
done
check "four wait, each number 1 in its container" eventually holders alike 5
echo go >"$WORK/gate"
check "all have their turns" wait_all "${pids[@]}"
check "one at a time" not grep -vx 'in out' <(paste -d' ' - - <"$WORK/alike")
check "all four" lines "$WORK/alike" 8
pids=()
for i in 0 1; do
    contained $i double-barrier @/alike-double 2 true &
    pids+=($!)
done
check "two of a double-barrier" wait_all "${pids[@]}"
for i in 0 1; do
    HOSTNAME=db-write-1 on $i shared-lock '@/a -write- b' read sh -c "echo in >>'$WORK/readers'; exec sleep 1000" &
    pids[i]=$!
done
check "a reader is no writer, whatever its host and the directory are called" eventually lines "$WORK/readers" 2
for pid in "${pids[@]}"; do term_recipe "$pid"; done

echo "# a barrier goes while a recipe looks for the mount"
on_host 0 mkdir "$a/going"
check "the recipe finds the mount" on_host 0 env ASAN_OPTIONS=detect_leaks=0 strace -o "$WORK/injected" -P "$a/going/.pact/" \
    -e inject=%%stat:error=ENOENT "$recipes/barrier" "$a/going" lift
check "although the barrier's .pact was missing" grep -q INJECTED "$WORK/injected"

echo "# double-barrier: all of an earlier round were killed"
on_host 0 mkdir -p "$a/again/ready"
on 0 double-barrier @/again 2 touch "$WORK/early" &
pids=($!)
first=m0-$(inner_pid "$(recipe_pid $!)")
only_one() { sync "$b" && [[ $(echo "$b"/again/*) == "$b"/again/*"$first"-* ]]; }
check "what they left is no start signal" eventually only_one
check "one waits" test ! -e "$WORK/early"
on 1 double-barrier @/again 2 true &
check "two run" wait_all "${pids[@]}"

echo "# commands that read, fail, take long"
on_host 0 mkdir "$a/config"
on_host 0 tee "$a/config/ the web " <<<1 >/dev/null
sync "$b"
on 1 config-reload '@/config/ the web ' sh -c "cat; echo run >>'$WORK/reloads'" &
reload=$!
check "config-reload runs a command that reads" eventually lines "$WORK/reloads" 1
on_host 0 tee "$a/config/ the web " <<<2 >/dev/null
check "and again at a change" eventually lines "$WORK/reloads" 2
term_recipe $reload
on 1 service-discovery @/services "$WORK/upstream" sh -c "cat; echo run >>'$WORK/discoveries'" &
discovery=$!
check "service-discovery: so too" eventually lines "$WORK/discoveries" 1
on_host 0 "$recipes/service-registry" "$a/services" register web1 10.0.0.1:80
check "at a change" eventually lines "$WORK/discoveries" 2
term_recipe $discovery

for item in a b; do
    echo $item | on_host 0 "$recipes/priority-queue" "$a/urgent" put 5
done
# shellcheck disable=SC2016  # the inner shell's
on 1 priority-queue @/urgent work sh -c 'read -r item; echo "$item" >>"$0"; [ "$item" != a ] || read -r x <"$1"' \
    "$WORK/order" "$WORK/gate" &
worker=$!
check "priority-queue: the first is begun" eventually lines "$WORK/order" 1
echo urgent | on_host 0 "$recipes/priority-queue" "$a/urgent" put 0
sync "$b" && echo go >"$WORK/gate"
check "all are done" eventually lines "$WORK/order" 3
check "what came meanwhile and is more urgent comes next" diff "$WORK/order" <(printf 'a\nurgent\nb\n')
term_recipe $worker

for item in bad good; do
    echo $item | on_host 0 "$recipes/work-queue" "$a/failing" put
done
began=$SECONDS workers=()
for i in 0 1; do
    # shellcheck disable=SC2016  # the inner shell's
    on $i work-queue @/failing work sh -c 'read -r item; echo "$item" >>"$0"; [ "$item" != bad ]' "$WORK/tries" &
    workers+=($!)
done
tries() { grep -cx "$1" "$WORK/tries"; }
tried() { (($(tries "$1") >= $2)); }
check "work-queue: an item fails, the next is done" eventually tried good 1
echo good | on_host 1 "$recipes/work-queue" "$b/failing" put
check "and one that comes later" eventually tried good 2
check "the first is left alone for a while" test "$(tries bad)" -le $((1 + (SECONDS - began) / 4))
before=$(tries bad)
on_host 2 rmdir "$c"/failing/claims/*.pause
check "then it is tried again" eventually tried bad $((before + 1))
for worker in "${workers[@]}"; do term_recipe "$worker"; done
echo long | on_host 0 "$recipes/work-queue" "$a/long" put
on 1 work-queue @/long work sh -c "read -r x <'$WORK/gate'" 2>/dev/null &
worker=$!
check "work-queue: an item is begun" eventually holders long/claims 1
sync "$c" && on_host 2 rmdir "$c"/long/claims/*
check "who loses its claim ends with 1" ends_with 1 $worker

echo "# two-phase-commit: a participant is killed where it writes"
on 0 two-phase-commit @/tx coordinate 2 >/dev/null &
coordinator=$!
check "the coordinator is there" eventually test -d "$b/tx/votes"
on 1 two-phase-commit @/tx vote p1 yes > >(cat >"$WORK/p1") &
p1=$!
check "one has voted" eventually test -s "$a/tx/votes/p1"
prlimit --pid "$(recipe_pid $p1)" --fsize=0
kill_recipe $coordinator
check "the decision needs no write" ends_with 1 $p1
check "it is said" eventually holds "$WORK/p1" abort
on 0 two-phase-commit @/tx2 coordinate 'x[0]' 2>"$WORK/heard" &
check "COUNT is a number" ends_with 2 $!

echo "# cron-once, service-registry: what is not done is said"
mkdir "$WORK/plain"
check "cron-once where pactfs is not mounted" not "$recipes/cron-once" "$WORK/plain/job" touch "$WORK/ran-plain"
check "runs nothing" test ! -e "$WORK/ran-plain"
on_host 0 mkdir -p "$a"/quota/runs/full "$a"/conflict/runs
on_host 0 tee "$a/quota/runs/.pact/quota" <<<'nodes 1' >/dev/null
on 0 cron-once @/quota touch "$WORK/ran" 2>"$WORK/heard" &
check "no space for the mark: it fails" ends_with 1 $!
check "and says why" says 'Disk quota exceeded'
on_host 0 strace -o /dev/null -e inject=flock:error=ENOLCK "$recipes/cron-once" "$a/conflict" touch "$WORK/ran" &
check "no lock to be had: it fails" ends_with 1 $!
sync "$c"
spawn m2 flock -F "$c/conflict/lock" sleep 1000
eventually grep -q holds "$a/conflict/.pact/locks"
on 0 cron-once @/conflict touch "$WORK/ran" &
check "it runs elsewhere: that is well" ends_with 0 $!
check "the job has not run" test ! -e "$WORK/ran"
kill "$PROGRAM_PID"
on_host 0 mkdir "$a/full"
on_host 0 tee "$a/full/.pact/quota" <<<'bytes 1' >/dev/null
on 0 service-registry @/full register web 10.0.0.1:80 2>"$WORK/heard" &
check "service-registry: no space for the entry: it fails" ends_with 1 $!
check "and says why" test -s "$WORK/heard"
finish
