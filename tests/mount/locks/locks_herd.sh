#!/bin/bash
# Hundreds of readers and one waiting writer cost the replica and an idle mount almost no processor time. Other work
# continues meanwhile, and every waiter gets the lock in the end. Comparing each request with all pairs of other
# requests would cost a hundred times as much.
# This test runs without reloads, because it measures the memory or the traffic of one worker.
# Label: default delays
. "$(dirname "$0")/../support/lib.sh"
readers=400
start_pactd
start_mount "$WORK/a"
start_mount "$WORK/b"
mkdir "$WORK/b/elsewhere"
: >"$WORK/a/file"

pids=()
ask() { # shared|exclusive COUNT
    "$PACT_TESTS/lock_herd" "$WORK/a/file" "$1" "$2" &
    pids+=($!)
}
# Succeeds if the other mount shows these numbers of holders and waiters.
count() { awk -v holders="$1" -v waiters="$2" '$4 == "holds" { holders-- } $4 == "waits" { waiters-- } END { exit holders || waiters }' "$WORK/b/.pact/locks"; }
spent_ms() { # PID: prints the processor time that the process has used
    local stat
    read -ra stat <"/proc/$1/stat"
    echo $(((stat[13] + stat[14]) * 1000 / $(getconf CLK_TCK)))
}

looker=$(worker_of "$(mount_pid "$WORK/b")")
pactd_ms=$(spent_ms "$PACTD_PID") looker_ms=$(spent_ms "$looker")
ask shared $readers
check "$readers readers hold the lock" eventually count $readers 0
ask exclusive 1
check "a writer waits" eventually count $readers 1
ask shared $readers
check "$readers more readers wait behind it" eventually count $readers $((readers + 1))
makes_names() { for i in {1..50}; do mkdir "$WORK/b/elsewhere/$1$i" || return; done; }
check "names are made elsewhere" makes_names a
kill "${pids[0]}"
check "the writer has it when the first readers are gone" eventually count 1 $readers
kill "${pids[1]}"
check "then the others, all at once" eventually count $readers 0
check "names are made elsewhere" makes_names b
kill "${pids[2]}"
check "nobody holds or waits" eventually count 0 0
pactd_ms=$(($(spent_ms "$PACTD_PID") - pactd_ms)) looker_ms=$(($(spent_ms "$looker") - looker_ms))
echo "# the replica took $pactd_ms ms, the mount that looked on $looker_ms ms"
check "the replica's time" test $pactd_ms -lt 4000
check "the mount's time" test $looker_ms -lt 4000
finish
