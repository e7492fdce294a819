#!/bin/bash
# A reader looping over a 900 KiB file while a writer replaces it never sees a mix, an empty or a short file.
#
# 1,000 replacements by O_TRUNC, 200 by writing over it, 200 by a rename (with PACT_SOAK; else fewer, or ROUNDS), with
# one reader on the writer's mount and one on another.
# Label: default reloading delays
. "$(dirname "$0")/../support/lib.sh"
rounds=${ROUNDS:-$(repeated 1000)}

start_pactd
start_mount "$WORK/a" -o commit=1h # however slow the writer is
start_mount "$WORK/b" -o commit=1h
versions=$PACT_TESTS/versions

for how in truncate over rename; do
    rm -f "$WORK"/{stop,here,there}
    "$versions" write "$WORK/a/file" 1 "$how" || fail "the first version"
    sync "$WORK/b"
    "$versions" read "$WORK/a/file" "$WORK/stop" >"$WORK/here" 2>&1 &
    here=$!
    renames=()
    [[ $how != rename ]] || renames=(REMOTE_RENAMES=1)
    env "${renames[@]}" "$versions" read "$WORK/b/file" "$WORK/stop" >"$WORK/there" 2>&1 &
    there=$!
    # A reader that starts late would see only the last version.
    for place in here there; do eventually test -s "$WORK/$place" || fail "$how: the reader $place does not begin"; done
    count=$rounds
    [[ $how == truncate ]] || count=$((rounds / 5))
    "$versions" write "$WORK/a/file" "$count" "$how" || fail "$how: the writer failed"
    sync "$WORK/b"
    : >"$WORK/stop"
    wait "$here" || fail "$how: the reader on the same mount: $(<"$WORK/here")"
    wait "$there" || fail "$how: the reader on another mount: $(<"$WORK/there")"
    pass "$how, $count times: here $(<"$WORK/here"), there $(<"$WORK/there"); none mixed, short or empty"
done

echo "# calls on what is being replaced"
: >"$WORK/a/replaced"
setfattr -n user.x -v kept "$WORK/a/replaced"
replace() { python3 -c 'import os, sys
while not os.path.exists(sys.argv[3]):
    os.mknod(sys.argv[1])
    os.setxattr(sys.argv[1], "user.x", b"kept")
    os.rename(sys.argv[1], sys.argv[2])' "$WORK/b/new$1" "$WORK/b/replaced" "$WORK/opened"; }
for i in 1 2 3; do
    replace $i &
    replacers[i]=$!
done
check "opening for writing never fails, however often the name changes hands" python3 -c 'import os, sys
seen = set()
while len(seen) < int(sys.argv[2]):
    fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
    seen.add(os.fstat(fd).st_ino)
    os.close(fd)' "$WORK/a/replaced" "$(repeated 10000)"
check "nor does reading its extended attributes" python3 -c 'import os, sys
seen = set()
while len(seen) < int(sys.argv[2]):
    seen.add(os.getxattr(sys.argv[1], "user.pact.id"))
    assert os.getxattr(sys.argv[1], "user.x") == b"kept"
    assert "user.x" in os.listxattr(sys.argv[1])' "$WORK/a/replaced" "$(repeated 10000)"
: >"$WORK/opened"
wait "${replacers[@]}"

# A mount that has not heard of a replacement yet sends the kernel back to look the name up. That must not make it take the
# same thread's next call for such a retry, which would then act on the old file.
coproc changer { exec python3 -uc 'import contextlib, os, sys
for line in sys.stdin:
    with contextlib.suppress(FileNotFoundError):
        os.chmod(sys.argv[1], int(line, 8)) if line[0] != "x" else os.setxattr(sys.argv[1], "user.x", line.strip().encode())
    print()' "$WORK/a/lagging"; }
changer_pid=$! worker=$(worker_of "$(mount_pid "$WORK/a")")
# change_late CHANGE COMMAND...: the change is asked for after the command has ended, and before mount a hears of that
change_late() {
    touch "$WORK/b/lagging" "$WORK/b/next"
    sync "$WORK/a"
    stat "$WORK/a/lagging" >/dev/null
    freeze "$worker"
    "${@:2}"
    echo "$1" >&"${changer[1]}"
    eventually waits_in "$changer_pid" request_wait_answer || fail "the call does not wait for the mount"
    kill -CONT "$worker"
    read -r <&"${changer[0]}"
    sync "$WORK/b"
}
for mode in 601 602 603; do
    [[ $mode != 603 ]] || change_late 600 rm "$WORK/b/lagging"
    change_late $mode mv "$WORK/b/next" "$WORK/b/lagging"
    check "chmod $mode after a replacement changes the new file" test "$(stat -c %a "$WORK/b/lagging")" == $mode
done
for value in x1 x2; do
    change_late $value mv "$WORK/b/next" "$WORK/b/lagging"
    check "and so does setxattr $value" test "$(getfattr --absolute-names --only-values -n user.x "$WORK/b/lagging")" == $value
done
kill "$changer_pid"

echo first >"$WORK/a/removed"
exec 3<"$WORK/a/removed"
rm "$WORK/a/removed"
touch "$WORK"/a/other{1..100}
stat "$WORK"/a/other{1..100} >/dev/null # The mount remembers only the last lookups.
check "a removed file is opened again by its descriptor" test "$(cat /proc/self/fd/3)" == first
check "also for writing" eval 'echo second >>/proc/self/fd/3'
check "and is the same file" test "$(cat /proc/self/fd/3)" == $'first\nsecond'
check "without a name" test ! -e "$WORK/a/removed"
exec 3<&-

echo "# a new file whose creator closes it first"
check "its size is right while it is published" python3 -c 'import os, sys
for i in range(50):
    path = f"{sys.argv[1]}/published{i}"
    creator, watcher = os.open(path, os.O_RDONLY | os.O_CREAT), os.open(path, os.O_RDWR)
    writer = os.open(path, os.O_RDWR | os.O_TRUNC)
    os.write(writer, b"old")
    emptier = os.open(path, os.O_RDWR | os.O_TRUNC)
    os.close(creator)
    assert os.fstat(watcher).st_size == 0
    for fd in watcher, writer, emptier:
        os.close(fd)' "$WORK/a"

echo "# moving on"
f=$WORK/a/log
echo one >"$f"
exec 3<"$f"
read -r line <&3
check "a line" test "$line" == one
read -r line <&3 && fail "there is no second line yet"
echo two >>"$WORK/b/log"
sync "$WORK/a"
reads_two() { read -r line <&3 && [[ $line == two ]]; }
check "a read at the end moves on" eventually reads_two
exec 3<&-

# A database that locks one file and reads on in another: what was there when it got the lock is there for it.
printf 'one\n' >"$WORK/a/journal"
# shellcheck disable=SC2016  # for the shell that it runs
check "so does one after any lock" python3 -c 'import fcntl, os, subprocess, sys
a, b = sys.argv[1:]
journal, lock = os.open(a + "/journal", os.O_RDONLY), os.open(a + "/journal.lock", os.O_RDWR | os.O_CREAT)
assert os.pread(journal, 4, 0) == b"one\n"
subprocess.run(["sh", "-c", "echo two >>$0/journal && sync $1", b, a], check=True)
fcntl.lockf(lock, fcntl.LOCK_EX)
assert os.pread(journal, 4, 4) == b"two\n"' "$WORK/a" "$WORK/b"

tail -n +1 -f "$f" >"$WORK/tail" &
tail=$!
for i in {1..50}; do echo "line $i" >>"$WORK/b/log"; done
check "tail -f shows every line" eventually bash -c "(( \$(wc -l <'$WORK/tail') == 52 ))"
kill "$tail"

echo "# appends of many writers"
for writer in {1..8}; do
    mnt=$WORK/a
    ((writer % 2)) || mnt=$WORK/b
    (for i in {1..100}; do echo "$writer $i" >>"$mnt/appended"; done) &
    writers[writer]=$!
done
wait "${writers[@]}"
sync "$WORK/a"
check "800 appends, none lost or torn" test "$(sort -u "$WORK/a/appended" | grep -cE '^[1-8] [0-9]+$')" == 800
check "each writer's are in order" test "$(for w in {1..8}; do grep "^$w " "$WORK/a/appended" | cut -d' ' -f2 | sort -nc 2>&1; done)" == ""

echo "# two writers of different parts"
printf '0123456789' >"$WORK/a/parts"
exec 3<>"$WORK/a/parts" 4<>"$WORK/b/parts"
printf 'ab' >&3
dd of=/dev/fd/4 bs=1 seek=8 conv=notrunc status=none <<<'yz' 2>/dev/null || true
exec 3>&- 4>&-
sync "$WORK/a"
check "neither undoes the other" test "$(head -c 10 "$WORK/a/parts")" == "ab234567yz"

echo "# mappings"
cp /bin/true "$WORK/a/program"
check "a program runs from here" "$WORK/a/program"
sync "$WORK/b"
check "and from there" "$WORK/b/program"

stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_pactd
finish
