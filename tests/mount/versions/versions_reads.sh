#!/bin/bash
# -o ro,versions: an unchanged file costs no request, a descriptor keeps its version, watchers hear each change, and
# nothing can be written. memory= bounds the old versions. All that goes on after a worker's death, after an outage, and
# after a start from cache=FILE.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: default fast essential delays
# shellcheck disable=SC2016  # what is given to `eval` expands there
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/versions/versions.common
. "$(dirname "$0")/versions.common"

nobody=(setpriv --reuid=65534 --regid=65534 --clear-groups)
chmod 755 "$WORK"

refaults() { "$(dirname "$0")/../support/refaults"; }
read_often() { for _ in {1..100}; do : "$(<"$1")" && [[ -s $1 ]] || return; done; }
# Reading the counts adds the same numbers each time, apart from FORGET and RELEASE, which the kernel sends in the
# background. An evicted page may cost a READ or a READLINK, after which the kernel asks for the access time.
costs_nothing() { # FILE...
    local file evicted
    eventually is_announced
    for file; do read_often "$file" || return; done
    for file in first first second; do cat "$B/.pact/calls" >"$WORK/$file"; done
    pause "${IDLE_MS:-0}"
    evicted=$(refaults)
    for file; do read_often "$file" || return; done
    evicted=$(($(refaults) - evicted))
    cat "$B/.pact/calls" >"$WORK/third"
    awk -v evicted="$evicted" '
        $1 !~ /forget|release/ { more[$1 ~ /^read(link)?$/ ? "pages" : $1 == "getattr" ? $1 : "others"] += weight * $2 }
        END {
            printf "%d evicted pages; requests: %d for pages, %d GETATTR, %d others\n", evicted, more["pages"], more["getattr"], more["others"]
            exit !(more["pages"] <= evicted && more["getattr"] <= more["pages"] && more["others"] == 0)
        }' weight=1 "$WORK/first" weight=-2 "$WORK/second" weight=1 "$WORK/third"
}
attributes() { find "$1" -printf '%P %y %m %n %s %T@\n' | sort; }
version_of() { getfattr --only-values -n user.pact.version "$1" 2>/dev/null; }

start_pactd --history 1h
start_mount "$A"
mkdir -p "$A"/dir/sub "$A"/{kept,closed}
echo one | tee "$A"/dir/sub/{file,other} "$A"/{kept,closed}/file >/dev/null
ln -s dir/sub "$A/current"
ln "$A/dir/sub/other" "$A/link"
mkfifo "$A/fifo"
seq 60000 >"$A/dir/large"
start_mount "$B" -o ro,versions,keep=/kept
file=$B/dir/sub/file

echo "# reads"
check "the trees are the same" diff -r -x fifo "$A" "$B"
check "so are the attributes" diff <(attributes "$A") <(attributes "$B")
# An ordinary mount's caches run out after a second.
IDLE_MS=1200 check "an unchanged file costs no request, also through a symlink, a hard link, and if it is large" \
    costs_nothing "$file" "$B/current/file" "$B/link" "$B/dir/large"
put dir/sub/other two
check "a change shows under each name" eval 'shows "$B/link" two && shows "$B/dir/sub/other" two'
check "the changed file soon costs nothing again" costs_nothing "$B/link" "$file"

exec 3<"$file" 4<"$file"
inode=$(stat -c %i "$file") version=$(version_of "$file")
put dir/sub/file 'a longer text'
check "an open finds the new version" shows "$file" 'a longer text'
check "a descriptor keeps its version, though it had not read yet" shows <(cat <&3) one
check "it keeps its size and user.pact.version too" test "$(stat -Lc %s /dev/fd/4) $(version_of /dev/fd/4)" = "4 $version"
check "the path has the next user.pact.version" test "$(version_of "$file")" -gt "$version"
check "the descriptor keeps its inode number" test "$(stat -Lc %i /dev/fd/4)" = "$inode"
check "the path has a new inode number" test "$(stat -c %i "$file")" != "$inode"
exec 3<&- 4<&-

mkdir "$A/next" && echo next >"$A/next/file" && ln -s next "$A/current.new" && mv -T "$A/current.new" "$A/current" && sync "$B"
check "a replaced symlink leads to the new directory" shows "$B/current/file" next
mv "$A/next" "$A/previous" && sync "$B"
check "a renamed directory has only its new name" eval '[[ ! -e $B/next/file ]] && shows "$B/previous/file" next'
printf '#!/bin/sh\necho runs\n' >"$A/script" && chmod +x "$A/script" && eventually is_announced
check "a script runs" shows <("$B/script") runs

echo "# refusals"
for command in 'echo x >"$file"' 'echo x >>"$file"' 'touch "$B/new"' 'rm "$file"' 'chmod 600 "$file"' 'mkdir "$B/new"' 'echo x >"$B/.pact/data"'; do
    check "$command" fails_with 'Read-only' eval "$command"
done
check "flock" fails_with 'No locks' flock -s "$file" true
check "another user reads what the mode allows" "${nobody[@]}" cat "$file" "$B/closed/file"
chmod 600 "$A/dir/sub/file" && chmod 700 "$A/closed" && sync "$B"
check "a chmod of the file counts at once" fails_with 'Permission denied' "${nobody[@]}" cat "$file"
check "so does a chmod of its directory" fails_with 'Permission denied' "${nobody[@]}" cat "$B/closed/file"

echo "# .pact"
check "the files have their text" eval 'grep "^state connected" "$B/.pact/session" && grep "^leader 1" "$B/.pact/ensemble" && grep -q pactfs_ "$B/.pact/metrics"'
check "each open gets the current text" eval 'cat "$B/dir/.pact/stat" && put dir/new new && cmp "$A/dir/.pact/stat" "$B/dir/.pact/stat"'
watch_paths "$B/dir/.pact/data"
for i in 1 2; do check "a watch hears change $i of .pact/data" hears MODIFY put dir/.pact/data "data $i"; done
check "and reads it" shows "$B/dir/.pact/data" 'data 2'
kill_hard $WATCHER
check "the ghosts' directory is hidden" test ! -e "$B/.pact/versions"
value_of "$A/.pact/ensemble" applied && moment=$VALUE && put dir/new newer
check "root reads the past" shows "$B/dir/.pact/at/$moment/new" new
check "another user does not" fails_with 'Permission denied' "${nobody[@]}" cat "$B/dir/.pact/at/$moment/new"

echo "# events"
check_events watched
check "no ghost has failed" eval 'value_of "$B/.pact/session" events_failed && ((VALUE == 0))'

if needs resent_calls; then
    echo "# a worker dies"
    put dir/stays stays && put dir/changes before && put dir/goes goes
    cat "$B"/dir/{changes,goes} >/dev/null
    exec 3<"$B/dir/stays"
    watch_paths "$B/dir/changes"
    worker=$(worker_of "$(mount_pid "$B")")
    freeze "$worker"
    echo after >"$A/dir/changes" && rm "$A/dir/goes"
    kill -9 "$worker"
    eventually grep 'a new worker' "$B.log" || fail "no new worker"
    check "what has changed meanwhile is not cached" eval 'shows "$B/dir/changes" after && [[ ! -e $B/dir/goes ]]'
    check "a watch hears of it" eventually grep MODIFY "$WORK/events"
    check "and of the next change" hears MODIFY put dir/changes again
    put dir/stays changed
    check "a descriptor keeps its version" shows <(cat <&3) stays
    exec 3<&-
    kill_hard $WATCHER
fi

echo "# an outage"
cat "$file" >/dev/null
stop_pactd
check "what was read, and what keep= names, can be read" eval 'shows "$file" "a longer text" && shows "$B/kept/file" one'
freeze "$(worker_of "$(mount_pid "$B")")"
start_pactd --history 1h
eventually eval 'echo missed >"$A/dir/sub/file"' || fail "no write"
kill -CONT "$(worker_of "$(mount_pid "$B")")"
check "a change that the mount has missed shows after the reconnect" eventually shows "$file" missed

echo "# a start from cache=FILE"
stop_mount "$B"
start_mount "$B" -o "ro,versions,keep=/kept,cache=$WORK/saved"
eventually test -s "$WORK/saved" || fail "nothing is saved"
stop_mount "$B"
echo two >"$A/kept/file"
stop_pactd
start_mount "$B" -o "ro,versions,keep=/kept,cache=$WORK/saved,memory=1M"
check "the saved copy is served" shows "$B/kept/file" one
watch_paths "$B/kept/file"
start_pactd --history 1h
check "a watch hears of the difference when the replica is back" eventually grep MODIFY "$WORK/events"
check "the file has its new content by then" shows "$B/kept/file" two
kill_hard $WATCHER
eventually sync "$A" || fail "the first mount does not come back"

echo "# memory=1M"
for i in {1..6}; do
    head -c 400000 /dev/urandom | tee "$WORK/large-$i" >"$A/dir/large" && sync "$B"
    exec {fd}<"$B/dir/large"
    descriptors[i]=$fd
done
for i in 6 5 4; do check "version $i of 6 is kept" cmp "$WORK/large-$i" "/dev/fd/${descriptors[i]}"; done
for i in 3 1; do check "version $i is dropped" fails_with 'Stale file handle' cat "/dev/fd/${descriptors[i]}"; done
for fd in "${descriptors[@]}"; do exec {fd}<&-; done
largest=$(sed -nE 's/^#define LIMIT_DATA_BYTES +\(?([0-9]+)u \* MIB.*/\1/p' "$(dirname "$0")/../../../proto/base/limits.h")
for i in 1 2; do
    head -c "${largest:-1}M" /dev/urandom | tee "$WORK/largest" >"$A/dir/largest" && sync "$B"
    check "version $i of a file of ${largest:-1} MiB" cmp "$WORK/largest" "$B/dir/largest"
done

stop_mount "$B"
stop_mount "$A"
stop_pactd
finish
