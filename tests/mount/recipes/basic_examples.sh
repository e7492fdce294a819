#!/bin/bash
# The programs in examples/basic do what their first lines say, on several hosts.
# Label: default
# shellcheck disable=SC2016  # The inner shells expand these variables.
SEPARATE_HOSTS=1
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
write() { on_host 0 tee "$a/$1" <<<"$2" >/dev/null; } # FILE TEXT
on_host 0 mkdir "$a"/{lock,election,services} && write config one && sync "$b" "$c"

pids=()
for recipe in basic/fair-lock queue-lock basic/fair-lock; do
    for i in 0 1 2; do
        on $i $recipe @/lock sh -c 'echo in >>turns; sync "$0"; echo out >>turns' @ &
        pids+=($!)
    done
done
check "fair-lock shares a lock with the recipe" wait_all "${pids[@]}"
check "  and one job runs at a time" lines <(uniq turns) 18
on_host 0 mkdir "$a/lock/{seq}-holder"
on 0 basic/fair-lock @/lock touch ran 2>/dev/null &
check "a contender waits" eventually compgen -G "$a/lock/0000000010-*"
on_host 0 rmdir "$a"/lock/0000000010-*
check "  and fails when its entry is lost" ends_with 75 $!

on 0 basic/elect @/election sleep 1000 &
leader=$!
check "elect names the leader" eventually holds "$b/election/leader" m0
on 1 basic/elect @/election touch ran &
check "a second candidate waits" eventually grep -q waits "$a/election/.pact/locks"
check "  and has not run" test ! -e ran
kill_recipe $leader
check "  and leads after the first has died" ends_with 0 $!

on 0 basic/register @/services web1 10.0.0.7:80 sleep 1000 &
check "register lists a service" eventually holds "$b/services/web1" 10.0.0.7:80
kill_recipe $!
check "  until the service dies" eventually nobody services

check "counter.c compiles" cc -Wall -Wextra -Wconversion -Wshadow -Wpedantic -Werror -o counter "$recipes/basic/counter.c"
count_on() { for _ in {1..10}; do echo "${mounts[$1]}/count"; done | on_host "$1" xargs -n 1 -P 2 ./counter; }
check "30 counters on three hosts get 30 numbers" diff <(seq 30) <(for i in 0 1 2; do count_on $i & done | sort -n)

# The newest Python of this machine runs the watcher.
python=$(compgen -c python3. | grep -x 'python3\.[0-9]*' | sort -V | tail -n 1)
on_host 1 "$python" "$recipes/basic/watch.py" "$b/config" >watched &
check "watch.py prints the file with $python" eventually holds watched one
write config two
check "  and a change" eventually holds watched $'one\ntwo'
write new three && on_host 0 mv "$a"/{new,config}
check "  and a replacement" eventually holds watched $'one\ntwo\nthree'
finish
