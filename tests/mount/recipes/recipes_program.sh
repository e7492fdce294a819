#!/bin/bash
# The program pactfs-recipes: its help and examples, wrong arguments, a bare container, and its cost while idle.
# Label: default
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null

echo "# each example of the help runs its command"
mkdir bin
for program in {serve,backup,compute,worker,scheduler,encode,fetch,report,apply}.sh systemctl; do
    # shellcheck disable=SC2016  # the inner shell's
    printf '#!/bin/sh\n: >"$MARK"\n' | install /dev/stdin "bin/$program"
done
mapfile -t names < <(pactfs-recipes --help | awk '/^  / { print $1 }')
check "there are 16 recipes" test ${#names[@]} = 16
for name in "${names[@]}"; do
    mkdir -p "$a/$name/web" && echo text >"$a/$name/web/nginx.conf"
    case $name in
    *-queue) pactfs-work-queue "$a/$name/encode" put ;;
    rollout-wait)
        pactfs-config-render --template /dev/null --rollout "$a/$name/rollout" --soak 0 "$a/$name/web" "$name.conf" cat nginx.conf &
        eventually grep -rq ' ok ' "$a/$name/rollout" 2>/dev/null
        kill $!
        ;;
    double-barrier) mkdir -p "$a/$name/step7/other" ;;
    two-phase-commit) mkdir -p "$a/$name/tx42/votes" && ln -s commit "$a/$name/tx42/decision" ;;
    esac
    line=$("$recipes/$name" --help | sed -n '/^Example:/,/^$/ { /^ /p }')
    MARK=$WORK/$name.ran PATH=$WORK/bin:$PATH setsid sh -c "${line//\/mnt\/pact/$a/$name}" >/dev/null 2>&1 &
    check "$line" eventually test -e "$name.ran"
    { kill -9 -- -$! && wait $!; } 2>/dev/null
    check "  the manual page has the recipe" grep -q "pactfs-$name [A-Z[]" <(mandoc -T ascii "$PACT_BIN/man/pactfs-$name.1" | sed 's/.\x08//g')
    check "  no arguments give the usage" grep -q "^usage: $name " <("pactfs-$name" 2>&1)
done

echo "# a wrong argument changes nothing"
mkdir "$a/empty"
is_refused() { # TEXT RECIPE ARGUMENT...
    local said
    said=$(cd "$a/empty" && timeout 20 pactfs-recipes "${@:2}" 2>&1)
    [[ $? == 2 && $said == "$2: "*"$1"*$'\nusage: '* ]] && nobody empty
}
while read -r line; do eval "check \"\$line\" is_refused $line"; done <<'END'
rise barrier x rise
further barrier x raise now
COMMAND config-reload x
--chek config-render --chek true . file true
--rollout config-render --health true . file true
--rollout config-render --soak 1 . file true
'a b' config-render --rollout r --name 'a b' . file true
.hidden config-render --rollout r --name .hidden . file true
'{seq}' config-render --rollout r --name 'a{seq}' . file true
later config-render --rollout r --soak later . file true
ROLLOUT rollout-wait .
COUNT rollout-wait . r 0
NAME service-registry . disable
soon config-render --settle soon . file true
CHECK config-render --check '' . file true
TEMPLATE config-render --template '' . file true
COMMAND leader-election -o x
COMMAND cron-once x ''
COUNT double-barrier x 0 true
lst group-membership x lst
../y group-membership x join ../y true
--wait leader-election --wait x true
10 priority-queue x put 10
DIRECTORY queue-lock '' true
-n queue-lock x -n true
COUNT semaphore x 1000000 true
COUNT semaphore x 2x true
FILE service-discovery x
ADDRESS service-registry x register web
--interval service-registry x run --check true --interval 0 web here true
../y service-registry x remove ../y
both shared-lock x both true
maybe two-phase-commit x vote me maybe
a/b work-queue x put a/b
END

echo "# names of the program"
ln -s "$PACT_BIN/pactfs-queue-lock" bin/my-lock
check "a user's own link runs its recipe" env PATH="$WORK/bin" my-lock "$a/lock" -- /bin/true
on 0 queue-lock @/lock sh -c 'exit 2' 2>status.said &
check "a job's status 2 is passed on" ends_with 2 $!
check "  without a usage" test ! -s status.said

echo "# names are quoted as by bash"
for name in 'a b' "it's,#~=%é" $'line\nbreak\e\\\'é' $'\xff\x7f' '*?[]^$`"!&|;<>()'; do
    mkdir -p "$a/quoted/0000000000-$name"
    for LC_ALL in C C.UTF-8; do
        check "${name@Q} in $LC_ALL" diff <(pactfs-leader-election "$a/quoted") <(printf '%q\n' "0000000000-$name")
    done
    rm -r "$a/quoted"
done

if [[ ${PACT_SANITIZED:-} ]]; then
    leave_out "a sanitizer adds libraries and memory"
    finish
fi
echo "# a container with only the mount and the program's files"
mkdir -p bare/mnt && mount --bind "$a" bare/mnt && cp "$PACT_BIN/pactfs-recipes" bare/r
ldd bare/r | grep -o '/[^ ]*' | xargs cp -L --parents -t bare
check "the program needs only the C library and its loader" lines <(find bare -xdev -type f) 3
contained() { exec env -i unshare --pid --fork --kill-child --root=bare /r "$@"; }
check "a job runs" holds <(contained group-membership /mnt/group join me /r group-membership /mnt/group list) me
mkdir "$a/services" && echo here >"$a/services/web"
contained config-render /mnt/services /list /r service-registry . list &
check "a file is rendered" eventually grep -q 'web .* here' bare/list
kill "$(pgrep -P $!)"
check "SIGTERM ends the container's first process" ends_with 143 $!
umount bare/mnt

echo "# idle recipes"
mkdir -p "$a/held/{seq}-holder"
idle=()
while read -ra words; do
    on 0 "${words[@]}" >/dev/null </dev/null &
    idle[$!]=${words[0]}
    eventually is_watching $! || fail "${words[0]} does not start"
done <<'END'
barrier @/held wait
config-reload @/services/web touch reloaded
config-render @/services rendered ls
double-barrier @/double 2 true
group-membership @/group watch
queue-lock @/held true
service-discovery @/services upstream
service-registry @/services watch
two-phase-commit @/tx coordinate 1
work-queue @/queue work true
END
on 0 service-registry @/running run web here sleep 1000 &
eventually ls reloaded rendered upstream "$a/running/web" || fail "the recipes do not act"
# A recipe looks at least once in this time. The namespace has only the processes of this test.
read -r _ _ _ _ before </proc/loadavg
pause 1500
read -r _ _ _ _ after </proc/loadavg
check "no recipe starts a process" test "$before" = "$after"
for pid in "${!idle[@]}"; do
    kb=$(awk '/^Private_/ { sum += $2 } END { print sum }' "/proc/$pid/smaps_rollup")
    check "${idle[pid]} has $kb kB of private memory" test "$kb" -lt 3000
done
finish
