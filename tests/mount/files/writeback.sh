#!/bin/bash
# Writes to a file that stays open are committed each second. Others therefore see logs, pid files and lock files while
# the program runs. No invisible file keeps a name blocked.
# Label: fast reloading delays
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

start_pactd
boot_host contender -o session_timeout=60s
start_mount "$WORK/a" -o session_timeout=60s,op_timeout=4s
start_mount "$WORK/b" -o session_timeout=60s
a=$WORK/a b=$WORK/b
says() { [[ $(cat "$2" 2>/dev/null) == "$1" ]]; }

echo "# files that stay open"
exec 9>"$a/lock"
flock 9
check "a new file that is only opened is there for all" eventually test -e "$b/lock"
echo "4711 here" >&9
check "who holds the lock stands in the file while it is held" eventually says "4711 here" "$b/lock"
check "by others it is not free" not on contender flock -n "$WORK/contender/lock" true
exec 9>&-

python3 -c 'import os, sys, time
with open(sys.argv[1], "w") as log:
    print("begun", file=log, flush=True)
    while not os.path.exists(sys.argv[2]): time.sleep(0.01)
    print("never ended", file=log, flush=True)
    os.kill(os.getpid(), 9)' "$a/log" "$WORK/seen" 2>/dev/null &
eventually says begun "$b/log" || fail "what a running program wrote is not seen: $(cat "$b/log")"
: >"$WORK/seen"
wait $!
sync "$a"
check "a kill drops nothing" says $'begun\nnever ended' "$a/log"

echo old >"$a/config"
exec 9>"$a/config"
exec 8>"$a/beside"
eventually test -e "$b/beside"
check "a file that is only cut to nothing waits for what takes its place" says old "$b/config"
echo new >&9
check "which is there after a second" eventually says new "$b/config"
exec 9>&- 8>&-

# cp -p, tar and rsync set the time before they close the file. A commit in between must keep that time.
check "a time that was set stays, whenever the content is committed" python3 -c 'import os, sys, time
for wait in False, True:
    fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
    os.write(fd, b"one")
    os.utime(fd, (1e9, 1e9))
    while wait and not os.path.exists(sys.argv[2]): time.sleep(0.01)
    os.close(fd)
    assert os.stat(sys.argv[1]).st_mtime == 1e9, os.stat(sys.argv[1])
    os.unlink(sys.argv[1])' "$a/dated" "$b/dated"

echo "# copies by name, before the close"
check "a program that copies its own file gets what it wrote" python3 -c 'import os, shutil, sys, tempfile
where = sys.argv[1]
with tempfile.NamedTemporaryFile("w", dir=where) as file:
    file.write("new")
    file.flush()
    shutil.copy(file.name, where + "/copy")
    assert open(where + "/copy").read() == "new"
with open(where + "/config", "w") as file:
    file.write("newer")
    file.flush()
    shutil.copy(where + "/config", where + "/copy")
    assert open(where + "/copy").read() == "newer"' "$a"
# shellcheck disable=SC2016  # for the shell that it runs
check "so do the programs it starts" bash -c 'exec 3>"$0/config"; echo mine >&3; [[ $(cat "$0/config") == mine ]]' "$a"

echo "# while no replica answers"
stop_reloads # From here on, the cases stop the replica.
check "what was written meanwhile is there when one does" python3 -c 'import os, signal, sys, threading, time
pid = int(sys.argv[2])
with open(sys.argv[1], "w") as file:
    file.write("before\n")
    file.flush()
    os.kill(pid, signal.SIGSTOP)
    threading.Timer(1.5, os.kill, (pid, signal.SIGCONT)).start()
    until = time.monotonic() + 3 # This span covers two periodic commits.
    count = 0
    while time.monotonic() < until:
        file.write("%d\n" % count)
        file.flush()
        count += 1
        time.sleep(0.01)
assert open(sys.argv[1]).read().split() == ["before"] + [str(i) for i in range(count)]' "$a/outage" "$PACTD_PID"

check "a log that stays open goes on after an outage of more than op_timeout" python3 -c 'import errno, os, signal, sys, time
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
os.write(fd, b"before ")
os.kill(int(sys.argv[2]), signal.SIGSTOP)
time.sleep(6) # The periodic commit is sent after 1 s, and times out 4 s later. No event shows either.
os.kill(int(sys.argv[2]), signal.SIGCONT)
while True: # Waits until the mount accepts changes again.
    try:
        os.mkdir(sys.argv[1] + ".d")
        break
    except OSError as error:
        if error.errno != errno.EROFS: raise
        time.sleep(0.01)
os.write(fd, b"and after")
os.close(fd)
assert open(sys.argv[1]).read() == "before and after"' "$a/long-outage" "$PACTD_PID"

# If the close of a new file fails, nothing was done. No invisible file may block the name afterwards.
mkdir "$a/d"
inotifywait -m -e create,delete --format '%e %f' "$a/d" >"$WORK/events" 2>"$WORK/watching" &
watcher=$!
eventually grep -q established "$WORK/watching"
check "a close without a quorum fails" python3 -c 'import errno, os, signal, sys, time
pid = int(sys.argv[2])
fd = os.open(sys.argv[1], os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o644)
os.kill(pid, signal.SIGSTOP)
while True: # Waits until the mount has noticed.
    try:
        os.mkdir(sys.argv[1] + ".d")
    except OSError as error:
        if error.errno == errno.EROFS: break
try:
    os.write(fd, b"1234")
    os.close(fd)
except OSError:
    sys.exit(0)
sys.exit("it does not")' "$a/d/lockfile" "$PACTD_PID"
kill -CONT "$PACTD_PID"
free_or_shown() { mkdir "$b/d/lockfile" 2>/dev/null || test -e "$b/d/lockfile"; }
check "then its name is free elsewhere, or shows what is there" eventually free_or_shown
check "and its directory can be removed" eventually rm -r "$b/d"
check "a watcher where it was made is told that it is gone" eventually grep -qE 'DELETE(,ISDIR)? lockfile$' "$WORK/events"
kill "$watcher" 2>/dev/null

echo "# a host that is cut off as it makes a file"
# For some time after a reload, the leader takes a host's silence for the next reload.
PACT_RELOADING='' start_mount "$WORK/c" -o session_timeout=300s,commit=1h
mkdir "$b/e"
sync "$WORK/c"
# This runs in a process of its own, because a process with the descriptor waits for the mount when it exits.
python3 -c 'import os, sys, time
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_EXCL)
open(sys.argv[2] + "made", "w")
while not os.path.exists(sys.argv[2] + "go"): time.sleep(0.01)
os.write(fd, b"whole")
os.close(fd)' "$WORK/c/e/half" "$WORK/" &
maker=$!
eventually test -e "$WORK/made"
victims=("$(mount_pid "$WORK/c")" "$(worker_of "$(mount_pid "$WORK/c")")")
sync "$b"
check "takes its name at first" not mkdir "$b/e/half"
freeze "${victims[@]}"
check "but is shown to all, and not only when its session ends" eventually test -e "$b/e/half"
kill -CONT "${victims[@]}"
: >"$WORK/go"
check "who makes it goes on when its host is back" wait $maker
check "and what it wrote is there" eventually says whole "$b/e/half"
stop_mount "$WORK/c"

stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
