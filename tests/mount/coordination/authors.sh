#!/bin/bash
# The mount names the process that made each change: its uid, its pid and its command.
# Label: default reloading delays
. "$(dirname "$0")/../support/lib.sh"

mnt=$WORK/mnt
chmod 755 "$WORK"
start_pactd
start_mount "$mnt" -o commit=100ms
chmod 777 "$mnt"
cd "$mnt" || exit 1

# names PATH UID PID COMMAND: the newest change of the path has this author
names() {
    ctl -j log "$1" | tail -n 1 | python3 -c 'import json, sys
change = json.load(sys.stdin)
print(change)
sys.exit([str(change.get(key, "")) for key in ("uid", "pid", "command")] != sys.argv[1:])' "${@:2}"
}
run() { # COMMAND...: sets PID
    "$@" &
    PID=$!
    wait $PID
}

run setpriv --reuid 1234 mkdir directory
check "mkdir names its process" names /directory 1234 "$PID" mkdir
run chmod 700 directory
check "chmod names its process" names /directory 0 "$PID" chmod
run bash -c 'exec date >redirected'
check "a redirection names the program that wrote, not the shell that opened" eventually names /redirected 0 "$PID" date
run bash -c 'exec date >>redirected'
check "an append names its writer" names /redirected 0 "$PID" date

exec {open}>open
run setpriv --reuid 1234 date >&"$open"
check "a periodic commit names a writer that has exited" eventually names /open 1234 "$PID" date
exec {open}>&-

run python3 -c 'import ctypes, os, threading
def work():
    ctypes.CDLL(None).prctl(15, b"worker") # PR_SET_NAME
    os.mkdir("threaded")
thread = threading.Thread(target=work)
thread.start()
thread.join()'
check "a thread's change names the thread's process" names /threaded 0 "$PID" python3

run python3 -c 'import os
os.mkdir("before")
os.execvp("mkdir", ["mkdir", "after"])'
check "a change after execve names the new command" names /after 0 "$PID" mkdir

if needs shared_mappings; then
    run python3 -c 'import mmap
with open("redirected", "r+b") as file, mmap.mmap(file.fileno(), 1) as pages:
    pages[0] = 0
    pages.flush()'
    check "a write through a mapping names the opener" eventually names /redirected 0 "$PID" python3
fi

cd /
stop_mount "$mnt"
stop_pactd
finish
