#!/bin/bash
# What `-o consistency=open` promises: an open sees every change that had returned on another mount, however the path has
# changed, and the kernel's caches stay on. First the reader's updates are held back, so that its view is old at each
# open. Then it reads at full speed while leaders die: 360 times, and 100,000 times with PACT_SOAK. COUNT=N sets that.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: default delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"
W=$WORK/writer R=$WORK/reader
ways=(place rename directory removed symlink link)
patient=session_timeout=300s,op_timeout=60s

# stale_reads WAY MNT ROUNDS [RELAY-PID]: sets STALE
stale_reads() {
    local top said after others
    top=$(mktemp -d -p "$W") && said=$("$PACT_TESTS/stale_reads" "$1" "$top" "$2/${top##*/}" "${@:3}") || return
    read -r STALE after others <<<"$said"
    echo "$1 $after $others" >>"$WORK/counts"
}
none_stale() { stale_reads "$@" && ((STALE == 0)); }
some_stale() { stale_reads "$@" && ((STALE > 0)); }
mount_behind_relay() { # MNT OPTIONS: sets RELAY
    local port
    port=$(free_ports 1)
    "$PACT_TESTS/fsx_relay" "$port" "${CLIENT_PORTS[1]}" &
    RELAY=$!
    mount_at "$1" "127.0.0.1:$port" -o "$2"
}
lagging() { kill -USR1 "$RELAY" && "$@"; }
answers() { [[ $("$PACT_TESTS/op" "${@:2}") == "$1" ]]; }
has() { [[ $(<"$1") == "$2" ]]; }
lists() { [[ $(ls "$1") == "$2" ]]; }
swap() { answers OK rename "$W/next" "$W/live" exchange; }
requests() { value_of "$R/.pact/calls" "$1" && echo "$VALUE"; }

start_ensemble 3
start_mount "$W" -o "$patient"

echo "# a view that lags"
mount_behind_relay "$WORK/plain" "$patient"
check "without the option, reads are stale" eventually some_stale place "$WORK/plain" 8 "$RELAY"
stop_mount "$WORK/plain"
kill_hard "$RELAY"
mount_behind_relay "$R" "consistency=open,$patient"
for way in "${ways[@]}"; do
    check "no read is stale: $way" none_stale "$way" "$R" "$(limit 24 8)" "$RELAY"
done

mkdir "$W"/{live,next} && touch "$W/live/old" "$W/next/new" && ln -s live "$W/link"
cat "$R/live/old" && lagging swap
check "a name that only the new directory has is found" answers OK open "$R/live/new"
lagging swap
check "a name that only the old directory has is gone" answers ENOENT open "$R/live/new"
lagging swap
check "a listing shows the new directory" lists "$R/live" new
for call in mkdir file creat 'symlink target' "link $R/live/.anchor"; do
    read -ra words <<<"$call"
    touch "$W"/{live,next}/.anchor && sync "$R" && ls "$R/live" >/dev/null && lagging swap
    check "${words[0]} works in a directory that was just exchanged" answers OK "${words[@]}" "$R/live/.${words[0]}"
    sync "$W"
    check "it has acted on the new directory" answers OK lstat "$W/live/.${words[0]}"
    swap
done
ls "$R/link/" >/dev/null && lagging ln -sfn next "$W/link"
check "a listing follows the new symlink" lists "$R/link/" old
lagging touch "$W/live/made"
check "stat finds a new name" answers OK stat "$R/live/made"
lagging rm "$W/live/made"
check "a removed file cannot be opened" answers ENOENT open "$R/live/made"
cat "$R/live/.pact/data" && lagging tee "$W/live/.pact/data" <<<data >/dev/null
check "a directory's data is current" has "$R/live/.pact/data" data

echo "# paths that begin below a directory that moves"
mkdir "$W/home" && echo first >"$W/home/f"
cd "$R/home" || fail "no working directory"
exec {held}<f {directory}<.
lagging mv "$W/home" "$W/moved" && echo second >"$W/moved/f"
check "a file in the working directory is read" has f second
check "a missing name there is missing" answers ENOENT open missing
check "the working directory is listed" lists . f
cd / || exit
lagging mv "$W/moved" "$W/home"
check "a missing name below a descriptor is missing" answers ENOENT open "/dev/fd/$directory/missing"
check "a file is created below the descriptor" answers OK creat "/dev/fd/$directory/made"
lagging tee "$W/home/f" <<<third >/dev/null
check "a descriptor is reopened with the new content" has "/dev/fd/$held" third
lagging rm "$W/home/f"
check "it is reopened after the file's removal too" has "/dev/fd/$held" third
exec {held}<&- {directory}<&-

# The kernel fails a path in a removed directory without asking the mount. So it must learn of the removal late.
echo "# directories that a thread may have entered"
has_ended() { grep -q " 0 DELETE_SELF " "$WORK/events"; }
ends_late() { # COMMAND...: removes the directory `entered`
    mkdir "$W/entered" && watch "$R/entered" || return
    local began_us=${EPOCHREALTIME/[.,]/}
    "$@" && eventually has_ended && end_watch && ((${EPOCHREALTIME/[.,]/} - began_us > 990000))
}
check "a removal is announced after a second" ends_late rmdir "$W/entered"
check "a replacement is announced after a second" ends_late mv -T "$W/home" "$W/entered"

if needs expiring_names; then
    mkdir -p "$W/a/b/c" && echo still >"$W/a/b/c/f"
    is_cached() {
        local before i
        has "$R/a/b/c/f" still && before=$(requests lookup) || return
        for i in {1..20}; do has "$R/a/b/c/f" still || return; done
        (($(requests lookup) - before < i))
    }
    check "the kernel caches the names of a path that does not change" eventually is_cached
fi
stop_mount "$R"
kill_hard "$RELAY"

echo "# leaders die"
start_mount "$R" -o "consistency=open,$patient"
total=${COUNT:-$(limit 100000 360)}
[[ ! ${PACT_SANITIZED:-} ]] || total=$((total / 5))
: >"$WORK/counts"
# Each of these has an equal part of the reads, and all run at once.
streams=("${ways[@]}")
[[ ! ${PACT_SOAK:-} ]] || streams+=(place{,,,,,,,} rename{,,,} directory{,})
entries() { find "$W" -mindepth 1 -maxdepth 1 | wc -l; }
have_begun() { (($(entries) >= before + ${#streams[@]})); }
before=$(entries) readers=()
for i in "${!streams[@]}"; do
    none_stale "${streams[i]}" "$R" $((total / ${#streams[@]})) >"$WORK/reads-$i" 2>&1 &
    readers+=($!)
done
eventually have_begun || fail "the reads do not begin"
for ((deaths = 0; deaths < $(limit 10 1); deaths++)); do
    [[ $(jobs -rp) == *"${readers[3]}"* ]] || break
    dead=$(leader) || fail "nobody leads"
    kill_replica "$dead"
    start_replica "$dead"
    eventually all_follow || fail "replica $dead does not come back"
done
for i in "${!streams[@]}"; do
    wait "${readers[i]}" || fail "stale reads or errors: ${streams[i]}: $(<"$WORK/reads-$i")"
done
pass "no read is stale, with $deaths deaths of leaders"
awk '{ after[$1] += $2; during[$1] += $3 }
    END { for (way in after) print "#", way ":", after[way], "reads after a change,", during[way], "during one" }' "$WORK/counts"

echo "# no majority"
echo last >"$W/last" && cat "$R/last" >/dev/null
kill_replica 1
kill_replica 2
check "a file is read from the view" has "$R/last" last
check "a directory is listed from the view" ls "$R"
check "a name that the view lacks is missing" answers ENOENT open "$R/missing"
check "a change is refused" answers EROFS mkdir "$R/refused"
start_replica 1
stop_mount "$R"
stop_mount "$W"
stop_ensemble
finish
