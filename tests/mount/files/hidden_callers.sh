#!/bin/bash
# A mount without CAP_SYS_PTRACE keeps the rules for another user's processes. A mount that cannot see its callers at all
# keeps writes durable and reads under a lock fresh, says once what is weaker, and counts the calls.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

chmod 755 "$WORK"
start_pactd
start_mount "$WORK/there"
for name in rewritten killed hidden table lock; do echo old >"$WORK/there/$name" && chmod 666 "$WORK/there/$name"; done
has() { sync "$WORK/there" && diff <(echo "$2") "$WORK/there/$1"; }
unseen() { awk '$1 == "pactfs_mount_unseen_calls_total" { print $2 }' "$1/.pact/metrics"; }
as_user() { setpriv --reuid=65534 --regid=65534 --clear-groups env -C "$WORK" "$@"; }

echo "# without CAP_SYS_PTRACE"
WITHIN=(setpriv --bounding-set=-sys_ptrace)
start_mount "$WORK/own" -o commit=1h
check "half a rewrite stays on its host" test old == \
    "$(as_user bash -c 'exec 3>&1; { /bin/echo half; sync there; cat there/rewritten >&3; echo rest; } >own/rewritten')"
check "and the last close commits it" has rewritten $'half\nrest'
# shellcheck disable=SC2016  # The other shell expands it.
as_user bash -c 'exec >own/killed; kill -9 $$' 2>/dev/null
check "a kill before the first write leaves the old version" eventually grep -qx old "$WORK/own/killed"
check "also on the other host" has killed old
before=$(unseen "$WORK/own")
check "a process that is not dumpable writes" as_user /usr/bin/python3 -c 'import ctypes
ctypes.CDLL(None).prctl(4, 0, 0, 0, 0)
for _ in range(3):
    with open("own/hidden", "w") as file:
        print("new", file=file)'
check "its close commits" has hidden new
check "the mount counts its calls" test "$(unseen "$WORK/own")" -ge $((before + 3))
check "and names the remedy once" test "$(grep -c 'open files of a caller cannot be seen.*CAP_SYS_PTRACE' "$WORK/own.log")" == 1
stop_mount "$WORK/own"

echo "# in a pid namespace of its own"
WITHIN=(unshare --pid --fork --kill-child)
start_mount "$WORK/sidecar" -o commit=1h
check "a read under a lock is fresh, and fstat shows the caller's own writes" env -C "$WORK" python3 -c 'import fcntl, os, subprocess
table = os.open("sidecar/table", os.O_RDONLY)
os.read(table, 1)
subprocess.run(["flock", "there/lock", "-c", "echo newer >there/table"], check=True)
fcntl.flock(os.open("sidecar/lock", os.O_RDONLY), fcntl.LOCK_EX)
assert os.read(table, 100) == b"ewer\n"
own = os.open("sidecar/hidden", os.O_WRONLY | os.O_TRUNC)
assert os.write(own, b"from outside\n") == os.fstat(own).st_size'
check "the close commits" has hidden 'from outside'
check "the mount counts the calls" test "$(unseen "$WORK/sidecar")" -gt 0
check "and names the remedy once" test "$(grep -c 'pid namespace that this mount cannot see' "$WORK/sidecar.log")" == 1
stop_mount "$WORK/sidecar"

stop_mount "$WORK/there"
stop_pactd
finish
