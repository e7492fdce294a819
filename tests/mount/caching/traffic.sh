#!/bin/bash
# A host receives only the content that its calls need. The kernel counts the bytes of the mount's connections.
# This test runs without reloads, because it measures the memory or the traffic of one worker.
# Label: essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
installed ss || skip

SIZE=1000000
cd "$WORK" || exit 1
received() { ss -Htinp | grep -A1 "pid=$receiver," | grep -o 'bytes_received:[0-9]*' | awk -F: '{ sum += $2 } END { print sum + 0 }'; }
has_received_little() { (($(received) > $1 && $(received) < $1 + SIZE / 10)); }
costs_little() { # COMMAND...
    local before
    before=$(received)
    "$@" && sync b && has_received_little "$before"
}
both_show() { sync a b && cmp "a/$1" expected && cmp "b/$1" expected; }
put() { dd "of=$1" "${@:2}" bs=1M status=none; }

start_ensemble 3
eventually all_follow || fail "a replica does not follow"
start_mount "$WORK/a"
noise $SIZE >old
for name in appended rewritten raced shortened patched kept changed; do cp old "a/$name"; done
start_mount "$WORK/b"
receiver=$(worker_of "$(mount_pid "$WORK/b")")
sync b

echo "# writers"
check "an append fetches nothing" costs_little put b/appended oflag=append conv=notrunc <<<line
cat old - <<<line >expected
check "  and keeps the old content" both_show appended
tac old >expected
check "a rewrite fetches nothing, and is not sent back" costs_little put b/rewritten <expected
check "  and has the new content" both_show rewritten

exec 3>>b/raced
echo first >>a/raced
echo second >&3
exec 3>&-
cat old - <<<$'first\nsecond' >expected
check "an append follows another host's append" both_show raced

python3 -c "import os; fd = os.open('b/shortened', os.O_WRONLY | os.O_APPEND); os.ftruncate(fd, 5000); os.write(fd, b'end'); os.close(fd)"
{ head -c 5000 old && printf end; } >expected
check "an appender can truncate a file that it has not fetched" both_show shortened

printf new | put b/patched conv=notrunc
{ printf new && tail -c +4 old; } >expected
check "a write in place keeps the rest" both_show patched

echo "# a reconnect"
cat b/kept b/changed >/dev/null
left=$(replica_of b)
freeze "$receiver"
stop_replica "$left"
head -c 20000 old | tee expected >a/changed
kill -CONT "$receiver"
check "the mount has the file that has changed" both_show changed
check "the mount has the file that has not changed" cmp old b/kept
check "the unchanged files were not sent again" has_received_little 0
start_replica "$left"

echo "# pactctl watch"
mkdir -p a/watched a/outside/inner
: >watching
"$PACT_BIN/pactctl" -s "$SERVERS" watch -r /watched >events 2>watching &
receiver=$!
started watching $receiver '^watching' "pactctl watch"
cp old a/outside/large
mv a/outside/inner a/watched/
mkdir a/watched/inner/made
mv a/watched/inner a/outside/
mkdir a/outside/inner/unseen a/watched/last
check "the watcher reports the last change" eventually grep -q /watched/last events
check "the watcher follows a directory that moves in and out" diff - events <<'END'
renamed /outside/inner -> /watched/inner
created /watched/inner/made
renamed /watched/inner -> /outside/inner
created /watched/last
END
check "the watcher received nothing of the other files" has_received_little 0
kill $receiver
ended $receiver "pactctl watch"
finish
