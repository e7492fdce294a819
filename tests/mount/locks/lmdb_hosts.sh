#!/bin/bash
# A host may write a database of LMDB only while no other host has it open. Readers work on several hosts.
# This test runs without the mode of reloads, because it reloads a mount itself.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs shared_mappings || skip
python3 -c 'import lmdb' 2>/dev/null || skip "python3-lmdb is not installed"
# shellcheck source=tests/mount/locks/shared_index.common
. "$(dirname "$0")/shared_index.common"
# Each reader locks the byte that its pid names, so LMDB itself refuses a reader whose pid is in use on another host.
on b sh -c 'echo 20000 >/proc/sys/kernel/ns_last_pid' || skip "the hosts cannot get different pids"

# The role `look` opens the database for writing, as the library does by default, but only reads.
program=(python3 -uc 'import lmdb, sys, time
path, role, seconds = sys.argv[1:]
try:
    with lmdb.open(path, map_size=1 << 20, subdir=not path.endswith(".db"), readonly=role == "read",
                   writemap=role == "add" and "mapped" in path) as database:
        with database.begin(write=role == "add") as transaction:
            count = int(transaction.get(b"count", b"0")) + (role == "add")
            if role == "add":
                transaction.put(b"count", b"%d" % count)
        print(count)
        time.sleep(int(seconds))
except lmdb.Error as error:
    print("busy" if "busy" in str(error) else error)')

for name in store single.db mapped; do
    check "$name: a host writes" says 1 a $name add
    check "  and then another" says 2 b $name add
    hold a $name look
    check "a second host reads beside a reader" says 2 b $name read
    check "  also if it opens for writing" says 2 b $name look
    check "  but cannot write" says busy b $name add
    check "the reader's host can write" says 3 a $name add
    check "  and the other reads again afterwards" says 3 b $name read
    release
    hold b $name add
    check "a writer keeps another host's reader out" says busy a $name read
    check "  and its writer" says busy a $name add
    check "  but not a writer of its own host" says 5 b $name add
    check "  nor the user of another database" says 1 a "other-$name" add
    check "the writer's mount is reloaded" reload b
    check "  and still keeps the other host out" says busy a $name read
    release
    check "the kill of the writer lets the other host in" says 6 a $name add
done
check "the log names the lock table" grep -q 'gets EBUSY, because another host uses its database.*/team/store/lock.mdb$' a.log

# LMDB's mutex has addresses of its holder. A close or an fsync of the lock table commits it.
in_transaction=(python3 -uc 'import lmdb, signal, sys
with lmdb.open(sys.argv[1], map_size=1 << 20) as database:
    for step in "opened", "began":
        transaction = step == "began" and database.begin(write=True)
        print(step)
        open(sys.argv[2]).read()
    transaction.abort()
    signal.alarm(20)
    database.begin(write=True).abort()')
declare -A writers=()
for host in a b; do
    mkfifo "$host.next"
    on $host "${in_transaction[@]}" "$host/team/store" "$host.next" >"$host.steps" &
    writers[$host]=$!
    eventually grep -q opened "$host.steps"
done
for host in a b; do : >"$host.next" && eventually grep -q began "$host.steps"; done
for host in a b; do on $host sync "$host/team/store/lock.mdb" && on a sync a && on b sync b; done
for host in a b; do : >"$host.next"; done
for host in a b; do check "$host can begin again after a transaction beside one on another host" wait "${writers[$host]}"; done
check "the next writer finds the last commit" says 7 a store add

on a mkdir a/team/linked
on a ln a/team/store/{data,lock}.mdb a/team/linked
hold a store add
check "hard links do not hide a writer" says busy b linked add
release
finish
