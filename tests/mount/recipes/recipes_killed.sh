#!/bin/bash
# Two of each recipe run at once, and are killed while they wait or work. No process and no place of theirs stays.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || fail "no directory"
helpers() { pgrep -r R,S,D -f '^sleep |/pactfs-recipes '; }
is_waiting() { is_watching "$1" || pgrep -r S -s "$1" -x sleep || has_exited "$1"; }
has_left() { [[ $(find "$a/r" -mindepth 1 -printf '%P\n' | sort | xargs) == "$1" ]]; }

killed() { # NAMES-THAT-STAY RECIPE ARGUMENT...
    local pids=() pid mount arguments=("${@:3}")
    sync "$b"
    for mount in "$a" "$b"; do
        setsid "$recipes/$2" "${arguments[@]//@/$mount/r}" >/dev/null 2>>"$2.said" &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do eventually is_waiting "$pid" || fail "$2 does not begin"; done
    check "${*:2}: one of the two runs" helpers
    for pid in "${pids[@]}"; do kill_hard "$pid"; done 2>/dev/null
    check "  no process stays" eventually not helpers
    check "  no place stays" eventually has_left "$1"
    rm -r "$a/r" && mkdir "$a/r"
}

mkdir "$a/r"
killed '' barrier @ wait
killed '' queue-lock @ sleep 1000
killed '' shared-lock @ write sleep 1000
killed '' semaphore @ 1 sleep 1000
killed '' leader-election @ sleep 1000
killed '' double-barrier @ 3 true
killed '' group-membership @ join web sleep 1000
killed '' group-membership @ watch
killed '' service-registry @ run web here:80 sleep 1000
killed '' service-registry @ watch
killed '' config-reload @/file true
killed '' config-render @ "$WORK/rendered" ls
killed '' service-discovery @ "$WORK/upstream"
check "only one service-discovery writes a file" grep 'another service-discovery' service-discovery.said
killed votes two-phase-commit @ coordinate 2
for recipe in work-queue priority-queue; do
    echo item | "$recipes/work-queue" "$a/r" put
    killed "claims items items/$(ls "$a/r/items")" $recipe @ work sleep 1000
done

echo "# a long item whose writer is killed"
# The writer stops in place of the rename that would publish its item.
head -c 2M /dev/zero >input
strace -o stopped -e trace=/^rename -e inject=/^rename:error=EIO:signal=STOP "$recipes/work-queue" "$a/r" put <input &
tracer=$!
check "the writer has written its item" eventually grep -q 'stopped by SIGSTOP' stopped
echo first | "$recipes/work-queue" "$a/r" put
check "another writer leaves the unfinished item alone" test "$(find "$a/r" -name 'put-*' | wc -l)" = 2
kill -9 "$(pgrep -P $tracer)"
wait $tracer 2>/dev/null
eventually not compgen -G "$a/r/*.writer"
echo second | "$recipes/work-queue" "$a/r" put
check "the next writer removes the unfinished item" not compgen -G "$a/r/put-*"
check "the queue has only whole items" test "$(cat "$a/r/items"/* | xargs)" = 'first second'
finish
