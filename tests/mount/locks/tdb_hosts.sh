#!/bin/bash
# tdb writes through a mapping under locks of fcntl(2). Programs on two hosts keep all records and counts.
# Label: reloading delays
# Also by name
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs shared_mappings || skip
python3 -c 'import tdb' 2>/dev/null || skip "python3-tdb is not installed"
cd "$WORK" || exit 1
start_pactd
start_mount "$WORK/a" -o session_timeout=300s
start_mount "$WORK/b" -o session_timeout=300s

# Adds records and counts them. It prints the number of all records, and the count.
add() { # PATH NAME ROUNDS
    python3 -c 'import os, sys, tdb
path, name, rounds = sys.argv[1:]
database = tdb.open(path, 0, tdb.DEFAULT, os.O_RDWR | os.O_CREAT)
def count(): return int(database.get(b"count") or 0)
for number in range(int(rounds)):
    database[f"record {name} {number}".encode()] = bytes(500)
    begin, end = (database.transaction_start, database.transaction_commit) if number % 4 == 3 else (database.lock_all, database.unlock_all)
    begin()
    database[b"count"] = b"%d" % (count() + 1)
    end()
database.read_lock_all()
print(sum(key.startswith(b"record") for key in database.keys()), count())' "$@"
}

rounds=$((10 + $(repeated 100)))
add a/store.tdb first 0 >/dev/null
ln a/store.tdb a/link.tdb
sync b
adders=()
for path in a/store.tdb a/link.tdb b/store.tdb; do
    add $path $path $rounds >/dev/null &
    adders+=($!)
done
for adder in "${adders[@]}"; do check "a program ends without an error" wait "$adder"; done
for host in a b; do check "host $host has all records and counts" test "$(add $host/store.tdb last 0)" = "$((3 * rounds)) $((3 * rounds))"; done

stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_pactd
finish
