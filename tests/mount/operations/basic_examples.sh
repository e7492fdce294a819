#!/bin/bash
# The programs in examples/basic do what their first lines say, on several mounts.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/operations/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
mkdir "$a"/{lock,election,services} && echo one >"$a/config" && sync "$b" "$c"

pids=()
for recipe in basic/fair-lock queue-lock basic/fair-lock; do
    for i in 0 1 2; do
        on $i $recipe @/lock sh -c 'echo in >>turns; sync "$0"; echo out >>turns' @ &
        pids+=($!)
    done
done
check "fair-lock shares a lock with the recipe" wait_all "${pids[@]}"
check "  and one job runs at a time" lines <(uniq turns) 18
mkdir "$a/lock/{seq}-holder"
on 0 basic/fair-lock @/lock touch ran 2>/dev/null &
check "a contender waits" eventually compgen -G "$a/lock/0000000010-*"
rmdir "$a"/lock/0000000010-*
check "  and fails when its entry is lost" ends_with 75 $!

on 0 basic/elect @/election sleep 1000 &
leader=$!
check "elect names the leader" eventually holds "$b/election/leader" "$(uname -n)"
on 1 basic/elect @/election touch ran &
check "a second candidate waits" eventually grep -q waits "$a/election/.pact/locks"
check "  and has not run" test ! -e ran
kill_hard $leader
check "  and leads after the first has died" ends_with 0 $!

on 0 basic/register @/services web1 10.0.0.7:80 sleep 1000 &
check "register lists a service" eventually holds "$b/services/web1" 10.0.0.7:80
kill_hard $!
check "  until the service dies" eventually nobody services

check "counter.c compiles" cc -Wall -Wextra -Wconversion -Wshadow -Wpedantic -Werror -o counter "$recipes/basic/counter.c"
check "30 counters on three mounts get 30 numbers" diff <(seq 30) \
    <(for i in {1..30}; do echo "${mounts[i % 3]}/count"; done | xargs -n 1 -P 6 ./counter | sort -n)

if /usr/bin/python3 -c 'import pyinotify' 2>/dev/null; then
    on 1 basic/watch.py @/config >watched &
    check "watch.py prints the file" eventually holds watched one
    echo two >"$a/config"
    check "  and a change" eventually holds watched $'one\ntwo'
    echo three >"$a/new" && mv "$a"/{new,config}
    check "  and a replacement" eventually holds watched $'one\ntwo\nthree'
else
    leave_out "python3-pyinotify is not installed"
fi
finish
