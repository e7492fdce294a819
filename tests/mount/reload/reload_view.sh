#!/bin/bash
# A reload fetches no unchanged content and no unused directory. The mount still has what it had loaded, and shows each change of
# the pause.
# Label: essential sample delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_pactd --key "$KEYS/replica.key"
start_mount "$B" -o "$PATIENT"
noise 300000 >"$WORK/large"
tr a b <"$WORK/large" >"$WORK/changed"
make_teams
make_files app/kept/below 100 4000
mkdir "$B/app/loaded"
for name in kept/large loaded/{same,changed,never}; do cp "$WORK/large" "$B/app/$name"; done
cp "$WORK/large" "$B/others/first_name"
ln "$B/others/first_name" "$B/app/loaded/linked"
ctl grant --key-out "$WORK/app.key" app /app rw >/dev/null

for options in keep=/kept "keep=/kept,key=$WORK/app.key" "keep=/kept,ro,versions,cache=$WORK/cache"; do
    echo "# contents, with $options"
    cp "$WORK/large" "$B/app/loaded/changed"
    mount_installed "$A" "$SERVERS" -o "$PATIENT,root=/app,$options"
    cat "$A"/loaded/{same,changed,linked} >/dev/null
    check "the mount is reloaded" reload "$A"
    check "it has fetched no content" has_fetched_under "$A" 50000
    begin_reload "$A" start
    cp "$WORK/changed" "$B/app/loaded/changed"
    echo "$options" >"$B/app/kept/below/1"
    check "it is reloaded while files change" continue_reload
    check "it has fetched only the changed content" has_fetched_under "$A" 350000
    stop_pactd
    for name in kept/large loaded/{same,linked}; do check "$name is readable in an outage" cmp "$WORK/large" "$A/$name"; done
    check "so is the new content of a large file" cmp "$WORK/changed" "$A/loaded/changed"
    check "and that of a small file" grep -Fx "$options" "$A/kept/below/1"
    start_pactd --key "$KEYS/replica.key"
    eventually sync "$A" "$B"
    stop_mount "$A"
    install_program "$PACT_BIN/pactfs"
done

echo "# more cached files than a load can name"
mount_installed "$A" "$SERVERS" -o "$PATIENT"
ls -l "$A"/mine/* >/dev/null
sleep 600 3<"$A/mine/1/1" 4<"$A/mine/1/2" &
reader=$!
eventually test -e "/proc/$reader/fd/4"
inotifywait -m -e attrib --format %e "$A/mine/1/1" >"$WORK/events" 2>"$WORK/watcher" &
watcher=$!
eventually grep -q established "$WORK/watcher"
begin_reload "$A" start
mv "$B/mine/1/1" "$B/others/moved"
chmod 600 "$B/others/moved"
check "the mount is reloaded" continue_reload
check "it has not fetched the other team's files" has_fetched_under "$A" 1000000
check "a watch follows a file that has moved there during the pause" eventually grep -q ATTRIB "$WORK/events"
kill $watcher
wait $watcher

# The replica remembers 65,536 changes.
begin_reload "$A" start
mv "$B/mine/1/2" "$B/others/moved_too"
changes=$(for _ in {1..500}; do printf 'create /others/x x\nrm /others/x\n'; done)
for _ in {1..66}; do ctl txn - <<<"$changes" >/dev/null || fail "the changes are refused"; done
check "the mount is reloaded after the replica has forgotten a move" continue_reload
chmod 640 "$B"/others/{moved,moved_too}
sync "$A"
for fd in 3 4; do check "descriptor $fd follows its moved file" test "$(stat -Lc %a,%h "/proc/$reader/fd/$fd")" = 640,1; done
check "the other team's files are still not fetched" has_fetched_under "$A" 1000000
kill $reader
wait $reader

echo "# the view cannot be written"
prlimit --pid "$(pgrep -n -P "$SUPERVISOR")" --fsize=100000000
install_program "$PACT_BIN/pactfs"
check "the mount is reloaded without its view" reload "$A"
check "it has all names" test "$(find "$A/mine" -type f | wc -l)" = 4498
stop_mount "$A"
finish
