#!/bin/bash
# The scripts of release 1.3.0 and today's program share locks, queues, barriers, registries and generated files.
# shellcheck disable=SC2016  # The inner shells expand these variables.
SEPARATE_HOSTS=1
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
git -C "$recipes/.." archive e51a106b examples 2>/dev/null | tar -x -C "$WORK" 2>/dev/null || skip "this clone does not reach back to 1.3.0"
cd "$WORK" || exit 1
exec </dev/null
old() { recipes=$WORK/examples on "$@"; }
new() { on "$@"; }

for row in 'queue-lock @/lock' 'shared-lock @/shared write' 'semaphore @/semaphore 1' 'leader-election @/leader'; do
    read -ra words <<<"$row"
    pids=()
    on_host 0 mkdir -p "${words[1]/@/$a}/{seq}-write-first"
    for contender in old:0 new:0 old:0 new:1 new:0 old:1 new:1 old:1; do
        "${contender%:*}" "${contender#*:}" "${words[@]}" sh -c 'echo "$1 $TOKEN" >>"$0"; sync "$2"; echo "$1 $TOKEN" >>"$0"' \
            "${words[0]}" ${#pids[@]} @ &
        pids+=($!)
        eventually holders "${words[1]#@/}" $((${#pids[@]} + 1)) || fail "$contender does not wait"
    done
    check "$row: all places have one form" lines <(printf '%s\n' "${words[1]/@/$a}"/* | sed -E '1d; s/[0-9a-f]+/x/g' | uniq) 1
    on_host 0 rmdir "${words[1]/@/$a}"/*-first
    check "  all have their turns" wait_all "${pids[@]}"
    check "  alone and in order" diff <(uniq "${words[0]}" | cut -d ' ' -f 1) <(seq 0 7)
done
check "the tokens grow" sort -nuc <(uniq leader-election | cut -d ' ' -f 2)

for pair in old:new new:old; do
    one=${pair%:*} other=${pair#*:}
    echo "# $one with $other"
    for item in 1 2 3; do echo $item | $one 0 priority-queue "@/$one/queue" put $((9 - item)); done
    $one 0 work-queue "@/$one/queue" work sh -c 'cat; exec sleep 1000' >"$one.first" &
    worker=$!
    check "a worker claims the first item" eventually holds "$one.first" 3
    $other 1 work-queue "@/$one/queue" work cat >"$one.rest" &
    check "the other worker takes the rest" eventually holds "$one.rest" $'2\n1'
    term_recipe $worker
    check "  and the item of a dead worker" eventually lines "$one.rest" 3
    term_recipe $!

    ($one 0 barrier "@/$one/barrier" raise)
    $other 1 barrier "@/$one/barrier" wait &
    waiter=$!
    $one 0 double-barrier "@/$one/double" 2 true &
    first=$!
    $other 1 double-barrier "@/$one/double" 2 true &
    check "both pass a double barrier" wait_all $first $!
    check "a barrier holds" not has_exited $waiter
    ($one 0 barrier "@/$one/barrier" lift)
    check "  until it is lifted" ends_with 0 $waiter

    $one 0 two-phase-commit "@/$one/tx" coordinate 1 >/dev/null &
    eventually test -d "$b/$one/tx/votes" || fail "no coordinator"
    check "a transaction commits" holds <($other 1 two-phase-commit "@/$one/tx" vote me yes) commit

    $one 0 cron-once "@/$one/cron" sleep 1000 &
    eventually holders "$one/cron/runs" 1 || fail "no cron job"
    $other 1 cron-once "@/$one/cron" false &
    check "a running cron job keeps the other out" ends_with 0 $!

    for name in web 'two words' $'new\nline'; do ($one 0 service-registry "@/$one/web" register "$name" old:80); done
    check "a service registers again" holds <( ($other 0 service-registry "@/$one/web" register web new:80) && cat "$a/$one/web/web") new:80
    for recipe in service-registry group-membership; do
        check "$recipe prints the same list" diff <(old 0 $recipe "@/$one/web" list) <(new 0 $recipe "@/$one/web" list)
    done
    for row in "service-discovery @/$one/web $one.upstream" "config-render @/$one/web $one.rendered ls"; do
        read -ra words <<<"$row"
        $one 0 "${words[@]}" &
        eventually test -s "${words[2]}" || fail "$row does not start"
        check "a second ${words[0]} is refused" grep -q another <($other 0 "${words[@]}" 2>&1)
    done
done
check "both write the same upstream" cmp {old,new}.upstream
finish
