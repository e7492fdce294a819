#!/bin/bash
# All processes on one host see the same content in a mapped file at once (mapped.c), even while others read it. After
# the close, other hosts see that content. SQLite's write-ahead log depends on this.
# Label: default fast reloading delays
. "$(dirname "$0")/../support/lib.sh"
needs shared_mappings || skip

start_pactd
start_mount "$WORK/a"
start_mount "$WORK/b"
a=$WORK/a b=$WORK/b

echo "# two processes and a plain array of bytes"
for seed in $((RANDOM * 2)) $((RANDOM * 2 + 1)); do
    (until [[ -e $WORK/stop ]]; do ls -l "$a" "$b"; done >/dev/null 2>&1) &
    looks=$!
    timeout 300 "$PACT_TESTS/mapped" "$a/file-$seed" "$seed" "$(repeated 5000)" >"$WORK/expected" ||
        fail "seed $seed: $(head -c 300 "$WORK/expected")"
    : >"$WORK/stop"
    wait $looks
    rm "$WORK/stop"
    sync "$b"
    check "seed $seed: all see one file" cmp "$WORK/expected" "$b/file-$seed"
done

echo "# one program"
check "that makes its file longer and shorter, and stores to the end" python3 -c 'import mmap, os, sys
for size in 8192, 12411, 100, 40960:
    fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
    os.write(fd, b"x" * 4096)
    os.fsync(fd)
    os.ftruncate(fd, size)
    with mmap.mmap(fd, size) as memory:
        os.system("ls -l " + sys.argv[1] + " >/dev/null")
        memory[size - 1] = 122
        memory.flush()
    os.close(fd)
    with open(sys.argv[1], "rb") as file:
        content = file.read()
    assert len(content) == size and content[-1] == 122, (size, len(content))' "$a/sizes"
sync "$b"
check "ends with the size that it gave it, for all" test "$(stat -c %s "$b/sizes")" == 40960
check "that maps it twice has one memory" python3 -c 'import mmap, os, sys
def map_it():
    fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT, 0o644)
    if os.fstat(fd).st_size < 64: os.ftruncate(fd, 64)
    memory = mmap.mmap(fd, 64)
    os.close(fd)
    return memory
one = map_it()
one[:5] = b"hello"
two = map_it()
assert two[:5] == b"hello", two[:5]
two[5:10] = b"world"
assert one[:10] == b"helloworld", one[:10]
for memory in one, two: memory.flush(); memory.close()
assert open(sys.argv[1], "rb").read(10) == b"helloworld"' "$a/twice"

echo "# a truncation while pages are dirty"
start_mount "$WORK/through" -o commit=0
# shellcheck disable=SC2016  # the inner shell expands it
truncates() { # MOUNT NAME
    timeout -s KILL 120 python3 -c 'import mmap, os, subprocess, sys
path, elsewhere = sys.argv[1:]
with open(path, "wb") as file: file.write(b"." * 8192)
subprocess.run(["sync", os.path.dirname(elsewhere)], check=True)
other = subprocess.Popen(["bash", "-c", """trap exit TERM; while printf o 1<>"$0"; do :; done""", elsewhere])
fd = os.open(path, os.O_RDWR)
with mmap.mmap(fd, 8192) as memory:
    for size in range(8193, 8293):
        memory[4096] = size % 256
        os.truncate((path, fd)[size % 2], size)
        assert memory[4096] == size % 256 and os.fstat(fd).st_size == size
other.terminate()
other.wait()
os.close(fd)' "$1/$2" "$b/$2" && sync "$b" && [[ $(stat -c %s "$b/$2") == 8292 ]] && cmp "$1/$2" "$b/$2"
}
check "returns, also while another host writes to the file" truncates "$a" dirty
check "and with commit=0" truncates "$WORK/through" dirty-through
stop_mount "$WORK/through"

stop_reloads # From here on, the cases stop the replica.
start_mount "$WORK/c" -o commit=1h

echo "# two programs, and a commit under way"
check "that closes what another's commit carries waits for it" python3 -c 'import mmap, os, select, signal, subprocess, sys, threading
mount, pactd = sys.argv[1], int(sys.argv[2])
os.mkdir(f"{mount}/names")
one = os.open(f"{mount}/closed", os.O_RDWR | os.O_CREAT)
os.ftruncate(one, 4096)
os.fsync(one)
memory = mmap.mmap(one, 4096)
assert memory[0] == 0
os.pwrite(one, b"1", 0)
other = subprocess.Popen([sys.executable, "-c", """import os, sys
two = os.open(sys.argv[1], os.O_RDWR)
os.pwrite(two, b"2", 1)
print("written", flush=True)
sys.stdin.readline()
os.close(two)
print("closed", flush=True)""", f"{mount}/closed"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
assert other.stdout.readline() == b"written\n"
committer = threading.Thread(target=os.mkdir, args=[f"{mount}/names/done"]) # Unlike an fsync, this does not lock the file.
os.kill(pactd, signal.SIGSTOP)
try:
    committer.start()
    while committer.is_alive() and "in_flight 0\n" in open(f"{mount}/.pact/session").read():
        pass
    other.stdin.write(b"\n")
    early = select.select([other.stdout], [], [], 0.3)[0]
finally:
    os.kill(pactd, signal.SIGCONT)
assert not early, "it is closed, and not committed"
assert other.stdout.readline() == b"closed\n" and other.wait() == 0' "$WORK/c" "$PACTD_PID"
sync "$b"
check "and it is there for all" test "$(head -c 2 "$b/closed")" == 12

echo "# what is written and not committed yet, for an hour"
c=$WORK/c
check "through two descriptors of one process is one file to it, mapped or not" python3 -c 'import mmap, os, sys
path = sys.argv[1]
with open(path, "wb") as file: file.write(b"." * 4096)
one, two = (os.open(path, os.O_RDWR) for _ in range(2))
def see(expected):
    for fd in one, two: assert os.pread(fd, 5, 0) == expected, (os.pread(fd, 5, 0), expected)
    with open(path, "rb") as file: assert file.read(5) == expected
os.pwrite(one, b"1", 0)
os.pwrite(two, b"2", 1)
see(b"12...")
os.lseek(one, 2, os.SEEK_SET)
os.pwrite(two, b"3", 2)
assert os.read(one, 1) == b"3" # A reader that continues sees the new content too.
with mmap.mmap(one, 4096) as memory:
    assert memory[:5] == b"123..", memory[:5]
    memory[3] = 52
    memory.flush()
    see(b"1234.")
os.close(one)
os.pwrite(two, b"5", 4)
one = os.open(path, os.O_RDWR)
see(b"12345")' "$c/descriptors"
sync "$b"
check "and is all there for others" test "$(head -c 5 "$b/descriptors")" == 12345
check "also of a new file, and with what is appended" python3 -c 'import os, sys
one = open(sys.argv[1], "w+b", 0)
one.write(b"1")
with open(sys.argv[1], "r+b", 0) as two:
    two.seek(1)
    two.write(b"2")
with open(sys.argv[1], "ab", 0) as two: two.write(b"3")
one.seek(3)
one.write(b"4")
one.seek(0)
assert one.read() == b"1234"
one.close()
with open(sys.argv[1], "rb") as file: assert file.read() == b"1234"' "$c/appended"
check "but goes when its process writes the file anew" python3 -c 'import os, sys
one = os.open(sys.argv[1], os.O_RDWR)
os.pwrite(one, b"old", 100)
with open(sys.argv[1], "w") as two: two.write("new")
os.close(one)
with open(sys.argv[1], "rb") as file: assert file.read() == b"new"' "$c/appended"
check "by two processes is one file, before and after they map it" python3 -c 'import mmap, os, subprocess, sys
path = sys.argv[1]
with open(path, "wb") as file: file.write(b"." * 8192)
def tell(expected):
    other.stdin.write(b"\n")
    got = other.stdout.readline()
    assert got == expected, (got, expected)
other = subprocess.Popen([sys.executable, "-c", """import mmap, os, sys
two = os.open(sys.argv[1], os.O_RDWR)
def say(what):
    print(what.decode(), flush=True)
    sys.stdin.readline()
sys.stdin.readline()
os.pwrite(two, b"2", 1)
os.pwrite(two, b"2", 8191)
say(os.pread(two, 4, 0))
with mmap.mmap(two, 8192) as memory:
    say(memory[:4])
    memory[2] = 51
    memory.flush()
    say(memory[:4])
    say(memory[:4])""", path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
one = os.open(path, os.O_RDWR)
os.pwrite(one, b"1", 0)
tell(b"12..\n")
assert os.pread(one, 4, 0) == b"12.."
with mmap.mmap(one, 8192) as memory:
    assert memory[:4] == b"12..", memory[:4]
    tell(b"12..\n")
    tell(b"123.\n")
    assert memory[:4] == b"123.", memory[:4]
    os.pwrite(one, b"4", 3)
    tell(b"1234\n")
    other.stdin.write(b"\n")
    assert other.wait() == 0
os.close(one)
with open(path, "rb") as file: assert file.read() == b"1234" + b"." * 8187 + b"2"' "$c/apart"
sync "$b"
check "and nothing of it is lost" cmp "$c/apart" "$b/apart"
stop_mount "$c"

echo "# SQLite with WAL, two loops on one host"
sqlite3 "$a/db" 'pragma journal_mode=wal; create table t(x)' >/dev/null
insert() {
    for i in {1..20}; do
        sqlite3 -cmd '.timeout 60000' "$a/db" "insert into t values('$1$i')" || echo "$1$i: $?" >>"$WORK/refused"
    done
}
: >"$WORK/refused"
insert a &
insert b
wait $!
check "nothing is refused" test ! -s "$WORK/refused"
check "each row is there" test "$(sqlite3 "$a/db" 'select count(distinct x) from t')" == 40

stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
