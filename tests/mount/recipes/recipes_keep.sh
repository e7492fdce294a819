#!/bin/bash
# A lock recipe's place needs no lock: its mount keeps the place while the job ends, also across a reload or a worker's death.
# shellcheck disable=SC2016  # The jobs' shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
PATH=$PACT_BIN:$PATH
cd "$WORK" || exit 1
start_pactd
boot_host a -o session_timeout=300s
boot_host b -o session_timeout=300s

applied() { on a sync a && echo $(($(on a sed -n 's/^applied //p' a/.pact/ensemble))); }
for row in 'queue-lock a/queue' 'shared-lock a/shared write' 'semaphore a/semaphore 2' 'leader-election a/leader'; do
    read -ra words <<<"pactfs-$row true"
    on a "${words[@]}" || fail "$row fails"
    before=$(applied)
    for _ in {1..5}; do on a "${words[@]}"; done
    check "five jobs of $row take ten commits" test $(($(applied) - before)) = 10
done

# The recipe is killed while its guard is stopped, so the job runs on.
orphan_job() { # HOST QUEUE
    spawn "$1" pactfs-queue-lock "$1/$2" sh -c ': >"$0"; exec sleep 1000' "$2.runs"
    eventually test -e "$2.runs" || fail "the job does not start"
    guard=$(child_of "$PROGRAM_PID")
    freeze "$guard"
    kill -KILL "$PROGRAM_PID"
    wait "$SPAWNED"
} 2>/dev/null
# The entry of an owner that has died later shows that the mount has dealt with all earlier deaths.
has_place() { # HOST QUEUE
    on "$1" sh -c 'mkdir "$0/{owner=$$}witness"' "$1" && eventually on "$1" test ! -e "$1/witness" &&
        on b sync b && [[ $(on b ls "b/$2") ]]
}
reload() { on a pactfs --reload "$WORK/a"; }
kill_worker() { kill -KILL "$(worker_on a)" && eventually on a sync a; }

orphan_job a kept
check "the place outlives its owner" has_place a kept
check "  and a reload" reload
check "    keeps it" has_place a kept
if needs resent_calls; then
    kill_worker
    check "  as does the next worker" has_place a kept
fi
kill -CONT "$guard"
check "the next holder starts when the job has ended" on b timeout 60 pactfs-queue-lock b/kept true

echo "# a recipe that the mount cannot see"
boot_far_host c -o session_timeout=4s
setsid pactfs-queue-lock c/hidden sh -c ': >hidden.runs; exec sleep 1000' 2>/dev/null &
recipe=$!
eventually test -e hidden.runs || fail "the job does not start"
freeze "$recipe"
cut_link c
eventually is_in_state c expired
mend_link c
eventually is_in_state c connected
check "is fenced with its lost place" not mkdir c/late
kill -CONT "$recipe"
check "  and fails" not wait "$recipe"
check "  which lifts the fence" eventually mkdir c/late
finish
