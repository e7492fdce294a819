#!/bin/bash
# A call by path acts on what the path names, also if this host has not yet heard that another host has changed it. A call by
# descriptor acts on its own file. A removed file keeps its last state. stale_paths.py has the cases.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

here=$WORK/here there=$WORK/there
try() { python3 "$(dirname "$0")/stale_paths.py" "$here" "$there" "$(worker_of "$(mount_pid "$here")")" "$1"; }

chmod 755 "$WORK"
start_pactd --silence 5000
start_mount "$here"
start_mount "$there"
check "calls by path change the file that has replaced another" try replaced
check "calls by path leave a file that was renamed away" try rotated
check "calls by path follow a directory or a symlink that was swapped" try swapped
if [[ -r /proc/self/syscall ]]; then
    check "calls by path change the new file while the replaced one is open" try replaced-open
    check "calls by path leave an open file that was renamed away" try rotated-open
    check "truncate changes staged writes only of the file that its path names" try truncated-while-written
else
    leave_out "the kernel has no /proc/PID/syscall"
fi
check "calls by descriptor change a file that was replaced" try descriptor-replaced
check "calls by descriptor change a file that was renamed away" try descriptor-rotated
check "a write that goes to the replacing file raises its close there" try closed-elsewhere
check "link gives a name to the file that its path names" try linked
check "chmod leaves a replaced file that lives on under another name" try other-name
check "a call after one that the kernel has refused is not lost" try after-refusal
check "a removed file has its last content and attributes" try last-state
check "the content of removed files takes limited memory" try bounded
check "no call fails on a name that is replaced all the time" try often-replaced

echo "# a file that is removed while the mount reconnects"
echo first >"$there/file"
sync "$here"
coproc HOLDER { exec python3 -c '
import os, sys
path = "/proc/self/fd/%d" % os.open(sys.argv[1], os.O_PATH)
print("held", flush=True)
for _ in sys.stdin: print(open(path).read().strip(), flush=True)' "$here/file"; }
holder=$HOLDER_PID
held_text() { echo >&"${HOLDER[1]}" && read -r text <&"${HOLDER[0]}" && [[ $text == "$1" ]]; }
read -r _ <&"${HOLDER[0]}"
echo second >"$there/file"
sync "$here"
worker=$(worker_of "$(mount_pid "$here")")
freeze "$worker"
stop_pactd
start_pactd
eventually rm "$there/file" || fail "the file cannot be removed"
kill -CONT "$worker"
eventually sync "$here" || fail "the mount does not come back"
check "has the content that the mount has shown last" held_text second
kill_hard "$holder"
stop_mount "$here"
stop_mount "$there"
stop_pactd
finish
