#!/bin/bash
# Every recipe that runs a job against every end of the job or its entry. The recipes have no PATH, and the jobs drop root.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1

# Each row has the path of the entry, and the arguments.
rows=('0* queue-lock @' '0* shared-lock @ write' '0* semaphore @ 2' '0* leader-election @' 'me group-membership @ join me'
    '*-* double-barrier @ 1' 'claims/*0 work-queue @ work' 'claims/*0 priority-queue @ work' 'lock cron-once @'
    'lock cron-once -o @' 'me service-registry @ run me here:80' 'me service-registry @ run --check true --interval 1 me here:80')
is_listed() {
    if [[ $recipe == cron-once ]]; then grep -q holds "$b/$cell/.pact/locks"; else compgen -G "$b/$cell/$entry"; fi
}
each_cell() { # FUNCTION
    local words
    for row in "${!rows[@]}"; do
        read -ra words <<<"${rows[row]}"
        entry=${words[0]} recipe=${words[1]} cell=$column$row
        words=("${words[@]/@/$a/$cell}")
        "$1" "${words[@]:1}"
    done
}
start_cell() {
    [[ $recipe != *-queue ]] || "$recipes/work-queue" "$a/$cell" put </dev/null
    setsid env -i "$PACT_BIN/pactfs-recipes" "$@" setpriv --reuid 65534 sh -c 'echo $$; exec sleep 1000' >"$cell" 2>"$cell.said" &
    pids[row]=$!
    { eventually is_listed && eventually test -s "$cell"; } || fail "$recipe does not start"
    read -r 'job_pids[row]' <"$cell"
}
job_dies() {
    kill -9 "${job_pids[row]}"
    check "$recipe: the entry goes with the job" eventually not is_listed
    kill_hard "${pids[row]}" 2>/dev/null
}
recipe_dies() {
    kill_hard "${pids[row]}"
    check "$recipe: the entry goes with the recipe" eventually not is_listed
    check "  and the job has ended before" has_exited "${job_pids[row]}"
}
has_lost_entry() {
    if [[ $recipe == service-registry ]]; then
        check "$recipe: the entry returns" eventually is_listed
        check "  and the service runs on" kill "${job_pids[row]}"
    else
        check "$recipe: fails" ends_with 1 "${pids[row]}"
        check "  and the job has ended" has_exited "${job_pids[row]}"
        check "  with a message" grep -q "^$recipe: " "$cell.said"
    fi
}
entry_is_removed() { compgen -G "$b/$cell/$entry" | xargs rm -d && has_lost_entry; }

pids=() job_pids=()
for column in job_dies recipe_dies entry_is_removed; do
    echo "# $column"
    each_cell start_cell
    each_cell $column 2>/dev/null
done
echo "# the mount is reloaded, and then killed"
column=mount
each_cell start_cell
check "the mount is reloaded" pactfs --reload "$a"
runs_on() { check "$recipe: the entry stays" is_listed && check "  and the job runs on" not has_exited "${job_pids[row]}"; }
sync "$b"
each_cell runs_on
kill_hard "$(mount_pid "$a")"
start_mount "$a"
sync "$b"
each_cell has_lost_entry
check "no helper stays" eventually not pgrep -r R,S,D -f '/pactfs-recipes '

echo "# the mount runs in another pid namespace, and cannot see the end of an owner"
stop_mount "$a"
WITHIN=(unshare --pid --fork --kill-child)
start_mount "$a"
WITHIN=() column=hidden
each_cell start_cell
each_cell job_dies 2>/dev/null

echo "# a queue is replaced during a job"
mkfifo gate
for queue in first second; do echo $queue | "$recipes/work-queue" "$a/$queue" put; done
ln -s first "$a/queue"
on 0 work-queue @/queue work sh -c 'cat; read -r x <gate' >taken 2>/dev/null &
check "the job runs" eventually holds taken first
ln -sfn second "$a/queue" && echo >gate
check "the worker has lost its place" ends_with 1 $!
check "the new queue keeps its item of the same name" holds "$a/second/items/0000000000" second

on 0 service-registry @/never run web here:80 ./missing 2>/dev/null &
check "a service that cannot start fails" ends_with 127 $!
check "  and was never listed" grep -qx 'cversion 0' "$a/never/.pact/stat"
finish
