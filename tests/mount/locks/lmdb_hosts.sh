#!/bin/bash
# A mount warns once of an LMDB database that another host uses too, and refuses nobody.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
needs shared_mappings || skip
python3 -c 'import lmdb' 2>/dev/null || skip "python3-lmdb is not installed"
cd "$WORK" || exit 1
start_pactd
boot_host a -o session_timeout=300s
boot_host b -o session_timeout=300s
# Each reader locks the byte that its pid names, so LMDB itself refuses a reader whose pid is in use on another host.
on b sh -c 'echo 20000 >/proc/sys/kernel/ns_last_pid' || skip "the hosts cannot get different pids"

# The arguments are the path, the role, and the seconds for which the database stays open.
program=(python3 -uc 'import lmdb, sys, time
path, role, seconds = sys.argv[1:]
with lmdb.open(path, map_size=1 << 20, subdir=not path.endswith(".db"), readonly=role == "read") as database:
    with database.begin(write=role == "fill") as transaction:
        if role == "fill":
            transaction.put(b"key", b"value")
        value = transaction.get(b"key")
    print(value.decode())
    time.sleep(int(seconds))')
reads() { [[ $(on "$1" sync "$1" && on "$1" "${program[@]}" "$1/$2" read 0) == value ]]; } # HOST DATABASE
warnings() { grep -c "LMDB loses updates if two hosts write, .* /$2\$" "$1.log"; }        # HOST LOCK-TABLE
is_unlocked() { on a sync a && ! on a grep -qs 'lock' a/.pact/locks a/store/.pact/locks; }

for names in store:store/lock.mdb single.db:single.db-lock; do
    database=${names%:*} table=${names#*:}
    on a "${program[@]}" "a/$database" fill 0 >/dev/null
    eventually is_unlocked
    check "$database: the hosts take turns" reads b "$database"
    eventually is_unlocked
    spawn a "${program[@]}" "a/$database" read 1000 >"$database.said"
    eventually test -s "$database.said"
    check "  and one host has two users" reads a "$database"
    check "  without a warning" test "$(warnings a "$table") $(warnings b "$table")" = '0 0'
    for time in first second; do check "a second host reads beside the first, the $time time" reads b "$database"; done
    eventually grep -q "/$table" b.log
    check "  and its log warns once" test "$(warnings b "$table")" = 1
    kill "$PROGRAM_PID"
done
finish
