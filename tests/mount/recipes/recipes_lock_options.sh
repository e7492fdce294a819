#!/bin/bash
# The options of the lock recipes, and the check of a leader, which pactctl elect has too.
# Label: default
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exits_with() { "${@:2}"; (($? == $1)); }

echo "# giving up"
pactfs-queue-lock "$a/lock" sh -c 'echo $PACTFS_LOCK_ZXID ${TOKEN-none} >holds; exec sleep 1000' &
holder=$!
eventually test -s holds && sync "$b"
read -r number token <holds
check "the job has its entry's fencing number, and no TOKEN" test "$number $token" = "$(getfattr --only-values -n user.pact.czxid "$a"/lock/0* 2>/dev/null) none"
check "-n gives up" exits_with 1 pactfs-queue-lock -n "$b/lock" touch ran
check "-w gives up with the status of -E" exits_with 75 pactfs-shared-lock -w 0.2 -E 75 "$b/lock" read touch ran
check "  in an election too" exits_with 1 pactfs-leader-election -w 200ms "$b/lock" touch ran
check "  and -E may be 0" pactfs-semaphore -E 0 -n "$b/lock" 1 touch ran
check "no job has run" test ! -e ran
sync "$a"
check "  and no entry is left" holders lock 1
check "a semaphore with room does not give up, and has its job's status" exits_with 9 pactfs-semaphore -n -E 5 "$b/lock" 2 sh -c 'exit 9'
pactfs-leader-election -w 60 "$b/lock" sh -c 'test $TOKEN = $PACTFS_LOCK_ZXID -a $TOKEN -gt $0' "$number" &
waiter=$!
eventually holders lock 2
kill $holder
check "a waiter with -w gets the lock, and a higher number" ends_with 0 $waiter
for wrong in '-w' '-w x' '-w -1' '-E 256' '-E -1' '-E 1x' '-x' '--check=' '--interval=0' '--interval 1e99' '--chek=true' '--=' '-w=1'; do
    # shellcheck disable=SC2086  # These are several words.
    check "$wrong is refused" exits_with 2 pactfs-queue-lock $wrong "$a/never" true
done
check "  and changes nothing" test ! -e "$a/never"

echo "# names that are no entries"
touch "$a/lock/since-1700000000"
check "a time in a name blocks nobody" pactfs-queue-lock -n "$a/lock" true
check "  and does not lead" not pactfs-leader-election "$a/lock"
mkdir "$a/lock/{ephemeral}lock-{seq}"
check "another client's entry leads" grep -x 'lock-00000000..' <(pactfs-leader-election "$a/lock")

echo "# --option=value"
mkdir "$a/app" && echo x=y >"$a/app/config"
pactfs-config-render --settle=0.1 --template=/dev/null --check='grep -q x=y "$1"' "$a/app" rendered cat config &
check "config-render takes it" eventually holds rendered x=y
kill $!
check "service-registry takes it" pactfs-service-registry "$a/web" run --check=true --interval=1 web1 10.0.0.7:80 true

echo "# a leader's check"
by_pactctl() { exec pactctl -s "$SERVERS" elect -m --check="$1" --interval 0.5 "/$how" "${@:2}"; }
by_recipe() { exec pactfs-leader-election --check="$1" --interval 0.5 "$a/$how" "${@:2}"; }
has_checked() { (($(wc -l <"$how.checks") >= $1)); }
for how in by_pactctl by_recipe; do
    : >"$how.checks"
    # Two checks of three fail. With the file `hangs`, each takes too long.
    $how "echo >>$how.checks; [ ! -e $how.hangs ] || exec sleep 1000; [ \$((\$(wc -l <$how.checks) % 3)) = 0 ]" \
        perl -e '$SIG{HUP} = sub { open my $seen, ">", "$ARGV[0].hup" }; open my $file, ">", "$ARGV[0].pid"; print $file $$; close $file;
            sleep 1000 while 1' $how 2>"$how.said" &
    leader=$!
    eventually test -s "$how.pid"
    $how true sh -c '! kill -0 "$0" 2>/dev/null && exit 7' "$(<"$how.pid")" &
    next=$!
    eventually has_checked 6
    check "$how: failures that are not three in a row replace nobody" not has_exited $leader
    kill -HUP $leader
    eventually test -e "$how.hup"
    kill -STOP "$(<"$how.pid")"
    touch "$how.hangs"
    check "  a leader that hangs after a SIGHUP exits with 1" ends_with 1 $leader
    check "  and says why" grep 'the check has failed 3 times' "$how.said"
    check "  and the next one runs alone, and keeps its status" ends_with 7 $next

    said=$(echo input | ($how "cat; echo checked; touch $how.once; exec sleep 999" \
        sh -c 'until [ -e "$0" ]; do sleep 0.01; done; cat' "$how.once" 2>"$how.said"))
    check "  a check takes neither the job's input nor its output, and is no orphan" test "$said $(<"$how.said")" = 'input checked'
    check "  and ends with the job" not pgrep -f 'sleep 999'
done
finish
