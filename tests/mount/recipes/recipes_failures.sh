#!/bin/bash
# The ways in which a recipe can stop doing its job: a wrong path, a wrong kind of path, a wrong command, a failing or slow
# check, a leftover process. In each way the recipe works, or prints one line with the cause and the remedy.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null

# In the tables, @ is a new directory of the mount with the file `f` and the directory `d`, and % is a new local path.
cells=0 pids=() titles=()
start_cell() { # ARGUMENTS
    local cell=$((++cells)) words
    mkdir -p "$a/$cell/d" && echo old | tee "$a/$cell"/{f,d/f} >/dev/null
    eval "words=($1)"
    words=("${words[@]//@/$a/$cell}")
    setsid pactfs-recipes "${words[@]//%/$WORK/local$cell}" >"out$cell" 2>"said$cell" &
    pids[cell]=$! titles[cell]=$1
}
says_once() { [[ $(grep -cE -- "$2" "said$1") == 1 ]] || { cat "said$1" && false; }; } # CELL PATTERN
has_said() { grep -qE -- "$2" "said$1"; }

# These recipes run on. They start first, so that the slow ones take their time side by side.
declare -a warnings=()
while IFS='|' read -r arguments warning; do
    start_cell "$arguments"
    warnings[cells]=$warning
done <<'END'
config-reload @/missing true|missing: No such file or directory; nothing runs until
config-reload @/f sleep 1000|sleep has run for 10 seconds, and all changes wait
config-render @ % sleep 1000|sleep has run for 10 seconds
config-render --check 'sleep 1000; : "$1"' @ % cat f|the check has run for 10 seconds
config-render --reload 'sleep 1000' @ % cat f|the reload has run for 10 seconds
config-render --check ./valid @ % cat f|the check does not get the new file.*add "\$1"
service-discovery @/d % sleep 1000|the reload has run for 10 seconds
service-discovery @/missing %|missing did not exist, and is created empty; check the path
service-discovery @ %|d is left out, because it is a directory; name the registry of one service
service-registry @ watch|d is left out, because it is a directory
service-registry @ run --check 'exit 7' --interval 0.5 web here sleep 1000|web is not listed until the check succeeds.*status 7
service-registry @ run --check 'sleep 100' --interval 0.5 web here sleep 1000|more than 0.5 seconds.*a longer --interval
service-registry @ run f here sleep 1000|f: File exists; trying again
service-registry @ run web here sh -c 'sleep 1000 &'|web is not listed any more.*must stay in the foreground
group-membership @/missing watch|missing did not exist, and is created empty
work-queue @/missing work cat|items did not exist, and is created empty
priority-queue @/missing work cat|items did not exist, and is created empty
double-barrier @ 5 true|d counts as a participant.*a directory of its own
cron-once @ sh -c 'sleep 1000 &'|process [0-9]+ \(sleep\) outlives the job and keeps .*lock.*use -o
queue-lock @ sh -c 'sleep 1000 &'|ending the processes that have outlived sh; the option -o
END

echo "# a recipe ends with the cause"
while IFS='|' read -r arguments status cause; do
    start_cell "$arguments"
    check "$arguments: status $status" ends_with "$status" $!
    check "  and says: $cause" says_once $cells "$cause"
done < <(
    for row in 'config-reload PATH/f true' 'config-render PATH %out cat f' 'service-discovery PATH %out' 'service-registry PATH list' \
        'service-registry PATH register web here' 'service-registry PATH run web here true' 'group-membership PATH join me true' \
        'group-membership PATH list' 'queue-lock PATH true' 'shared-lock PATH read true' 'semaphore PATH 2 true' \
        'leader-election PATH true' 'cron-once PATH true' 'barrier PATH raise' 'barrier PATH/b wait' 'double-barrier PATH 1 true' \
        'two-phase-commit PATH coordinate 1' 'two-phase-commit PATH vote me yes' 'work-queue PATH put' 'work-queue PATH work cat' \
        'priority-queue PATH put 1' 'priority-queue PATH work cat'; do
        echo "${row/PATH/%}|1|pactfs is not mounted there"
        echo "${row/PATH/@/f}|1|[Nn]ot a directory"
    done
    for row in 'queue-lock @' 'shared-lock @ read' 'semaphore @ 2' 'leader-election @' 'cron-once @' 'double-barrier @/new 1' \
        'group-membership @ join me' 'service-registry @ run web here'; do
        echo "$row 'echo hello'|127|as separate words"
    done
    cat <<'END'
config-reload @/missing/f true|1|missing is not a directory
config-render @/missing % cat f|1|missing is not a directory
config-render @ @/d/out cat f|1|choose a FILE outside that directory
config-render @ . cat f|1|is not a regular file
service-discovery @/d .|1|is not a regular file
service-registry @/missing list|1|missing is not a directory
barrier @/missing/b wait|1|missing: No such file
two-phase-commit @/missing vote me yes|1|the coordinator must start before a vote
END
)

echo "# a command fails, and is repeated"
while IFS='|' read -r arguments cause; do
    start_cell "$arguments"
    [[ $arguments != *-queue* ]] || pactfs-recipes work-queue "$a/$cells" put
    check "$arguments: $cause" eventually has_said $cells "$cause"
    kill $!
done <<'END'
config-reload @/f false|false has failed; trying again
config-reload @/f 'systemctl reload web'|as separate words
config-reload @/f 'cp /no/such file'|as separate words
config-render @ % false|false has failed; .* stays
config-render @ % 'cat f'|as separate words
config-render --check 'test ! -s "$1"' @ % cat f|the check has failed; .* stays
config-render --reload false @ % cat f|the reload has failed; trying again
service-discovery @/d % 'nginx -s reload'|as separate words
work-queue @ work false|false has failed with status 1; trying again later
priority-queue @ work 'cat -n'|as separate words
END

echo "# config-reload follows a directory"
has_loaded() { [[ $(tail -n 1 "out$1") == "$2" ]]; }
ln -s "$a" mount-link
while IFS='|' read -r path change loaded; do
    start_cell "config-reload $path sh -c 'echo \$(cat @/d/* @/d/*/* @/d/.env 2>/dev/null)'"
    eventually has_loaded $cells old
    sync "$b"
    (cd "$b/$cells" && eval "$change") || fail "$change"
    check "$path: $change" eventually has_loaded $cells "$loaded"
    check "  without a message" not grep . "said$cells"
    kill $!
done <<END
@/d|echo new >d/f|new
@/d/|echo new >d/g|old new
@/d|rm d/f|
@/d|echo new >d/.env|old new
@/d|mkdir d/sub && echo new >d/sub/f|old new
@/d|mv f d/g && mv d/g d/h|old old
@|echo new >d/f|new
$a|echo new >d/f|new
mount-link|echo new >d/f|new
END
start_cell 'config-reload @/later cat @/later/f'
eventually has_said $cells 'nothing runs until'
cp -r "$a/$cells/d" "$a/$cells/draft" && mv "$a/$cells/draft" "$a/$cells/later"
check "a missing path can become a directory" eventually has_loaded $cells old
echo new >"$a/$cells/later/f"
check "  whose files are followed" eventually has_loaded $cells new
rm -r "$a/$cells/later"
is_named_twice() { (($(grep -c 'nothing runs until' "said$cells") == 2)); }
check "  and whose removal is named" eventually is_named_twice
kill $!
chmod 755 "$WORK" && mkdir -m 711 "$a/closed" && cp "$PACT_BIN/pactfs-recipes" .
setpriv --reuid 65534 ./pactfs-recipes config-reload "$a/closed" echo ran >closed.out 2>closed.said &
check "a directory that cannot be listed is named" eventually grep -q 'closed cannot be listed.*let this user read' closed.said
check "  and the command still runs" eventually holds closed.out ran
kill $!

echo "# checks that see the new file"
for check in 'test -s "$1"' 'test -s ${1}' 'test -s "$*"'; do
    start_cell "config-render --check '$check' @ % cat f"
    eventually test -s "local$cells"
    check "$check gets no warning" not grep . "said$cells"
    kill $!
done

echo "# a service returns"
touch well
start_cell "service-registry @/web run --check 'test -e well' --interval 1 web here sleep 1000"
for round in 1 2; do
    eventually test -e "$a/$cells/web/web"
    rm well
    eventually not test -e "$a/$cells/web/web"
    touch well
    check "round $round has two lines" eventually lines "said$cells" $((2 * round))
done
check "  which are the removal and the return" test "$(grep -o 'not listed until\|listed now' "said$cells" | paste -sd,)" = \
    'not listed until,listed now,not listed until,listed now'
kill $!
eventually not test -e "$a/$cells/web/web"
ended_service=$cells

echo "# a directory in a queue"
mkdir -p "$a/queue/items/0-stray"
on 0 work-queue @/queue work cat >queue.out 2>queue.said &
put queue item
check "the worker goes on" eventually holds queue.out item

echo "# cron-once and a daemon"
next_day() { sync "$a" && rm -rf "$a/$1"/runs/* "$a/$1"/.[0-9]* && sync "$b"; } # A day ends the marks of runs and of starts.
daemon='sleep 1000 >/dev/null 2>&1 & echo $! >daemon.pid'
pactfs-recipes cron-once "$a/nightly" sh -c "$daemon" 2>first.said
check "the warning has the daemon's pid" grep "process $(<daemon.pid) " first.said
check "a run within the day is skipped in silence" test -z "$(pactfs-recipes cron-once "$b/nightly" echo ran 2>&1)"
next_day nightly
check "a run of the next day is skipped with status 0" eval 'pactfs-recipes cron-once "$b/nightly" touch ran 2>next.said && test ! -e ran'
check "  and with a warning" grep 'no run has begun for a day; end the holder' next.said
kill "$(<daemon.pid)"
eventually flock -n "$b/nightly/lock" true
next_day nightly
check "the job runs again when the daemon has ended" test "$(pactfs-recipes cron-once "$b/nightly" echo ran 2>&1)" = ran
check "  so the first warning has only named a risk" grep 'if that process still lives at the next run' first.said
check "with -o, a daemon gets no warning" test -z "$(pactfs-recipes cron-once -o "$a/free" sh -c "$daemon" 2>&1)"
next_day free
eventually flock -n "$b/free/lock" true
check "  and the next run goes ahead" test "$(pactfs-recipes cron-once -o "$b/free" echo ran 2>&1)" = ran
check "  while the daemon lives" kill "$(<daemon.pid)"
check "with -o, the job still has the lock" not pactfs-recipes cron-once -o "$a/held" flock -n "$b/held/lock" true
check "a process without the lock gets no warning" test -z "$(pactfs-recipes cron-once "$a/closed-fd" python3 -c \
    'import subprocess as s; s.Popen(["sleep", "1000"], stdout=s.DEVNULL, stderr=s.DEVNULL, close_fds=True)' 2>&1)"

echo "# a recipe warns once"
for cell in "${!warnings[@]}"; do eventually has_said "$cell" "${warnings[cell]}"; done
for cell in "${!warnings[@]}"; do check "${titles[cell]}: ${warnings[cell]}" says_once "$cell" "${warnings[cell]}"; done
check "the directory in the queue is named once" test "$(grep -c '0-stray is left in the queue.*add items with put' queue.said)" = 1
check "the end of a service has no warning" lines "said$ended_service" 4
for cell in "${!warnings[@]}"; do kill_hard "${pids[cell]}"; done 2>/dev/null
finish
