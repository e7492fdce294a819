#!/bin/bash
# Readers, writers, locks, renames and watchers keep all threads of the mounts and the replicas busy at once, and the leader
# is killed meanwhile. The test is meant for ThreadSanitizer: a report in any log fails it. SEED=N makes the same choices again.
# This test runs without reloads, because it reloads its mounts by itself.
# Label: threads delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

seed=${SEED:-$RANDOM} a=$WORK/a b=$WORK/b reader=$WORK/reader
echo "# seed $seed"
declare -A LOADS=()
begin() { # NAME COMMAND...
    "${@:2}" >"$WORK/$1.log" 2>&1 &
    LOADS[$1]=$!
}
# Files come and go while they are read, so only the sanitizer judges these calls.
read_all() { # MNT
    until [[ -e $WORK/enough ]]; do
        grep -rc '' "$1" "$1"/.pact/{session,metrics,locks,stat} >/dev/null 2>&1
        getfattr -R -d -m - "$1" >/dev/null 2>&1
    done
    return 0
}
has_heard() { grep -q MOVED_TO "$WORK/events-$1"; }

start_ensemble 3
patient=session_timeout=300s,op_timeout=60s
start_mount "$a" -o $patient,commit=100ms
start_mount "$b" -o $patient,consistency=open,memory=256K,keep=/race,cache="$WORK/cache"
start_mount "$reader" -o $patient,ro,versions
mkdir "$a"/{race,crowd}
echo -n "0000008 " >"$a/race/kept"
ln -s n0 "$a/race/current"
touch "$a"/{lock,counter}
sync "$b" "$reader"

watchers=() mappings=0
! needs shared_mappings || mappings=1
for name in a b reader; do
    inotifywait -mq "$WORK/$name"/{race,crowd,counter} >"$WORK/events-$name" &
    watchers+=($!)
    begin "reading-$name" read_all "$WORK/$name"
done
for i in 0 1 2 3; do
    mounts=("$a" "$b")
    begin "racer-$i" "$PACT_TESTS/racer" "${mounts[i % 2]}/race" $((4 * seed + i))
    begin "crowd-$i" python3 "$(dirname "$0")/crowd.py" "${mounts[i % 2]}/crowd" $((8 * seed + 2 * i + mappings)) "$(repeated 10000)"
done
begin locks "$PACT_TESTS/contend" flock "$(repeated 2000)" "$a" "$b"

for name in a b reader; do check "mount $name raises events" eventually has_heard $name; done
check "a mount is reloaded" "$PACT_BIN/pactfs" --reload "$reader"
old=$(leader)
kill_replica "$old"
start_replica "$old"
for name in locks crowd-{0..3}; do check "$name ends well" wait "${LOADS[$name]}"; done
touch "$WORK/enough"
for name in racer-{0..3}; do kill "${LOADS[$name]}"; done
for name in racer-{0..3} reading-{a,b,reader}; do check "$name ends well" wait "${LOADS[$name]}"; done
kill "${watchers[@]}"
wait "${watchers[@]}"

check "all replicas agree" eventually same_digests
for mnt in "$a" "$b" "$reader"; do stop_mount "$mnt"; done
stop_ensemble
finish
