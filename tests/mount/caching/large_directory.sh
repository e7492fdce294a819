#!/bin/bash
# A mount gets the large files of a large directory only when they are opened, and drops them again to stay within memory=.
# An open file keeps its content through writes, a reconnect and a new worker. Hard links share one copy.
# This test runs without reloads, because it measures the memory or the traffic of one worker.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

view_mb() { value_of "${1:-$B}/.pact/session" bytes && echo $((VALUE / 1000000)); }
at_most_mb() { (($(view_mb "${2:-}") <= $1)); }
same() { cmp "$A/$1" "$B/$1"; }
read_all() { for i in {1..24}; do cmp "$WORK/sample-$((i % 3))" "$B/large/$i" || return; done; }

start_pactd
start_mount "$A"
mkdir "$A"/{large,small,links}
for i in 0 1 2; do head -c 1000000 /dev/urandom >"$WORK/sample-$i"; done
for i in {1..24}; do cat "$WORK/sample-$((i % 3))" >"$A/large/$i"; done
for i in 0 1 2; do head -c 40000 "$WORK/sample-$i" >"$A/small/$i"; done
for name in tiny grows log swapped; do echo x >"$A/large/$name"; done
cat "$WORK/sample-0" >"$A/links/0"
for i in {1..40}; do ln "$A/links/0" "$A/links/$i"; done
start_mount "$B" -o memory=10M

echo "# what comes"
check "a small file in a large directory is read" test "$(<"$B/large/tiny")" == x
check "stat gives the size of a file that has not come" test "$(stat -c %s "$B/large/7")" == 1000000
check "the large files beside it have not come" at_most_mb 4
check "each large file is whole when it is opened" read_all
check "the mount drops content to stay within memory=" eventually at_most_mb 10
check "dropped content comes again" read_all
for i in {25..36}; do cat "$WORK/sample-0" >"$A/large/$i"; done
sync "$B"
check "new files of another host do not push the mount beyond memory=" at_most_mb 10

echo "# open files"
exec 5<"$B/large/1" 6<"$B/large/grows"
read_all
cat "$WORK/sample-2" >"$A/large/grows"
echo more >>"$A/large/1"
sync "$B"
check "an open file follows an append after others were dropped" cmp "$A/large/1" - <&5
python3 -c 'import os; os.pread(6, 1, 0)'
check "an open file that becomes large has its content when it is read again" cmp "$WORK/sample-2" - <&6
exec 5<&- 6<&-
# This shell must have no file open on a stopped mount, or each of its children would wait for the mount at its end.
mkfifo "$WORK/go"
(
    exec 5<"$B/large/2" 6<"$B/large/log"
    : >"$WORK/opened"
    read -r <"$WORK/go"
    cat <&5 >"$WORK/read-2"
    python3 -c 'import os; os.pread(6, 1, 0)' || true # The old version may be gone.
    cat <&6 >"$WORK/read-log"
) &
reader=$!
eventually test -e "$WORK/opened" || fail "the files are not opened"
freeze "$(worker_of "$(mount_pid "$B")")"
stop_pactd
start_pactd
eventually eval "cat '$WORK/sample-1' >'$A/large/log'" || fail "no write after the restart"
kill -CONT "$(worker_of "$(mount_pid "$B")")"
eventually sync "$B" || fail "the mount does not come back"
echo >"$WORK/go"
wait $reader
check "an open file keeps its content across a reconnect" cmp "$WORK/sample-2" "$WORK/read-2"
check "an open file that became large during a reconnect has its content" cmp "$WORK/sample-1" "$WORK/read-log"
if needs resent_calls; then
    exec 5<"$B/large/3"
    kill -9 "$(worker_of "$(mount_pid "$B")")"
    check "an open file keeps its content for a new worker" cmp "$WORK/sample-0" - <&5
    exec 5<&-
fi

echo "# changes to files that have not come"
echo end >>"$B/large/30"
truncate -s 500000 "$B/large/31"
printf x | dd of="$B/large/32" bs=1 seek=7 conv=notrunc status=none
mv "$B/large/33" "$B/small/moved"
sync "$A"
check "an append keeps the old content" cmp <(cat "$WORK/sample-0" && echo end) "$A/large/30"
check "a truncation keeps the beginning" cmp <(head -c 500000 "$WORK/sample-0") "$B/large/31"
check "a write in the middle keeps the rest" cmp -i 8 "$WORK/sample-0" "$A/large/32"
check "a moved file has its content" cmp "$WORK/sample-0" "$B/small/moved"
rm "$A/small/moved"

echo "# a file that is replaced again and again"
while [[ ! -e $WORK/stop ]]; do
    head -c 20000 "$WORK/sample-1" >"$A/large/new" && mv "$A/large/new" "$A/large/swapped"
done &
replacer=$!
eventually eval "(( \$(stat -c %s '$B/large/swapped') == 20000 ))" || fail "the file is not replaced"
always_opens() { for i in {1..100}; do cmp -n 20000 "$WORK/sample-1" "$B/large/swapped" || return; done; }
check "each open finds a whole version" always_opens
: >"$WORK/stop"
wait $replacer

echo "# hard links, and no replica"
stop_mount "$B"
start_mount "$B"
start_mount "$WORK/c" -o keep=/large,memory=1M
check "a file with many names is read" same links/40
check "the mount has one copy of that file" at_most_mb 5
ls "$B/small" >/dev/null
same large/5 || fail "large/5 differs"
kill_hard "$PACTD_PID"
PACTD_PID=''
check "a small directory has come whole" cmp <(head -c 40000 "$WORK/sample-2") "$B/small/2"
check "a file that was opened stays readable" cmp "$WORK/sample-2" "$B/large/5"
check "keep= has all content, whatever memory= says" cmp "$WORK/sample-0" "$WORK/c/large/24"
check "a file that has not come times out" grep -q 'timed out' <(cat "$B/large/6" 2>&1)
start_pactd
stop_mount "$WORK/c"
stop_two
finish
