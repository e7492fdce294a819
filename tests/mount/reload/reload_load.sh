#!/bin/bash
# Reloads cause no error under SQLite, a contended lock, watchers and a container's volume. The programs are in load.py.
#
# COUNT=N makes so many reloads. OTHER=FILE alternates with another build of pactfs. TAKEOVERS=1 makes takeovers instead.
# Label: delays
# shellcheck disable=SC2016  # The container expands its own variables.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
if [[ ${TAKEOVERS:-} ]]; then
    # shellcheck source=tests/mount/reload/takeover.common
    . "$(dirname "$0")/takeover.common"
    OPTIONS=$PATIENT
    mount_installed() { take_over; }
    reload() { take_over; }
else
    # shellcheck source=tests/mount/reload/reload.common
    . "$(dirname "$0")/reload.common"
fi

start_pactd
mount_installed "$A" "$SERVERS" -o "$PATIENT"
new_host b
mount_on b -o "$PATIENT"
make_next_release
programs=("$PACT_BIN/pactfs" "${OTHER:-$WORK/next}")
count=${COUNT:-$(repeated 200)}
mkdir "$A"/{watched,sequence,volume} "$WORK/volume"
echo 0 >"$A/counter"
printf 'first second' | tee "$A/published" >"$A/volume/published"
sqlite3 "$A/db" 'create table t (a)'
sync "$B"

inotifywait -m -e create -e delete --format %f "$A/watched" >"$WORK/watched" 2>"$WORK/watched.log" &
inotifywait -m -e moved_to "$A/sequence" >"$WORK/sequence" 2>"$WORK/sequence.log" &
for name in watched sequence; do eventually grep -q established "$WORK/$name.log" || fail "a watcher does not start"; done

declare -A loads=()
start_load() { # NAME PROGRAM DIRECTORY [WRAPPER...]
    "${@:4}" python3 "$HERE/load.py" "$2" "$3" "$WORK/end" >"$WORK/$1" 2>"$WORK/$1.log" &
    loads[$1]=$!
    started "$WORK/$1.log" $! runs "$1"
}
for name in database stream reader sequencer; do start_load $name $name "$A"; done
for name in publisher maker; do start_load $name $name "$B" on b; done
start_load counter1 counter "$A"
start_load counter2 counter "$A"
start_load counter3 counter "$B" on b
start_load container publisher "$WORK/volume" unshare --mount --pid --kill-child \
    sh -ec 'mount --bind "$1/volume" "$0/volume"; umount -l "$1"; shift; exec "$@"' "$WORK" "$A"
start_load outside reader "$B/volume" on b

reload_times() {
    local i
    for ((i = $1 - 1; i >= 0; i--)); do
        { install_program "${programs[i % 2]}" && reload "$A" && runs_installed "$A"; } || return
    done
}
# Prints the descriptors and the private KiB of both processes. Descriptors on other processes come and go with the calls.
usage() {
    local both=("/proc/$(mount_pid "$A")" "/proc/$(pgrep -n -P "$(mount_pid "$A")")")
    find "${both[@]/%//fd}" -type l ! -lname '/proc/*' ! -lname '*pidfd*' 2>/dev/null | wc -l
    awk '/^RssAnon/ { sum += $2 } END { print sum }' "${both[@]/%//status}"
}
check "the first reloads succeed" reload_times 2
mapfile -t before < <(usage)
check "$count reloads succeed" reload_times "$count"
touch "$WORK/end"
for name in "${!loads[@]}"; do check "$name has seen no error" wait "${loads[$name]}"; done
mapfile -t after < <(usage)
echo "# descriptors and KiB: ${before[*]} before, ${after[*]} after"
check "descriptors do not grow" test "${after[0]}" -le "${before[0]}"
[[ ${PACT_SANITIZED:-} ]] || check "memory grows only with the tree" test "${after[1]}" -le $((before[1] + 4096 + $(<"$WORK/sequencer")))

sync "$A" "$B"
check "the database has each row" test "$(sqlite3 "$B/db" 'pragma integrity_check; select count(*) from t')" = $'ok\n'"$(<"$WORK/database")"
check "the lock has excluded" test "$(<"$B/counter")" = $(($(<"$WORK/counter1") + $(<"$WORK/counter2") + $(<"$WORK/counter3")))
check "the stream has each byte" test "$(stat -c %s "$B/stream")" = "$(<"$WORK/stream")"
has_lines() { (($(wc -l <"$1") == $2)); }
seq "$(<"$WORK/maker")" | sed p >"$WORK/expected"
check "the watcher has got each event once" eventually cmp "$WORK/expected" "$WORK/watched"
check "the watcher has got each sequential name" eventually has_lines "$WORK/sequence" "$(<"$WORK/sequencer")"
finish
