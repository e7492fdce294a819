#!/bin/bash
# Items that fail are reported, keep their priority, take turns, and leave time for the other items.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1

# Each job ends the pauses of the other items, as if it took longer than a pause.
cat >job.sh <<'END'
read -r item
echo "$item"
until grep -qx "events_pending 0" "$1/../.pact/session"; do sleep 0.01; done
rmdir "$1"/claims/*.pause 2>/dev/null
case $item in
bad*) exit 3 ;;
slow) sleep 2 && exit 3 ;;
once) ! mkdir failed-once 2>/dev/null ;;
esac
END
has_run() { (($(wc -l <"$1") >= $2)); }
order_of() { # QUEUE JOBS ITEM...
    put "$1" "${@:3}"
    on 0 work-queue "@/$1" work sh job.sh "@/$1" >"$1" 2>"$1.said" &
    eventually has_run "$1" "$2"
    kill $!
    head -n "$2" "$1" | xargs
}

check "a retry precedes the later items" test "$(order_of urgent 5 once 1 2 3)" = 'once 1 once 2 3'
order_of turns 20 bad{1..4} good >/dev/null
check "four failing items do not starve a good one" grep -x good turns
for i in {1..4}; do check "  and item $i gets its retries" test "$(grep -cx "bad$i" turns)" -ge 3; done
check "a failure is reported" grep 'items/0000000000: sh has failed with status 3' turns.said
check "the failing items stay" holders turns/items 4
timed check "a slow retry buys the others as much time" test "$(order_of time 8 slow {1..5})" = 'slow 1 slow 2 3 4 5 slow'

put quota 1 2
echo 'nodes 2' >"$a/quota/items/.pact/quota"
check "a quota on items/ bounds the queue" not "$recipes/work-queue" "$a/quota" put </dev/null
on 0 work-queue @/quota work true &
check "  and a worker can empty the full queue" eventually nobody quota/items
finish
