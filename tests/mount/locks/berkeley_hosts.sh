#!/bin/bash
# One host at a time uses an environment of Berkeley DB, whose processes share their cache and their locks through mappings.
# This test runs without the mode of reloads, because it reloads a mount itself.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
needs shared_mappings || skip
python3 -c 'import bsddb3' 2>/dev/null || skip "python3-bsddb3 is not installed"
# shellcheck source=tests/mount/locks/shared_index.common
. "$(dirname "$0")/shared_index.common"

# The name says which kind of environment it is.
program=(python3 -uc 'import os, sys, time
from bsddb3 import db
path, role, seconds = sys.argv[1:]
transactions = db.DB_INIT_TXN | db.DB_INIT_LOG | db.DB_INIT_LOCK
flags = {"plain": db.DB_INIT_CDB, "logged": transactions, "registered": transactions | db.DB_REGISTER | db.DB_RECOVER,
         "private": db.DB_PRIVATE}[os.path.basename(path)]
os.makedirs(path, exist_ok=True)
environment = db.DBEnv()
environment.set_lg_max(1 << 20)
try:
    environment.open(path, db.DB_CREATE | db.DB_INIT_MPOOL | flags)
except db.DBBusyError:
    sys.exit(print("busy"))
database = db.DB(environment)
database.open("data", db.DB_BTREE, db.DB_CREATE | (db.DB_AUTO_COMMIT if flags & db.DB_INIT_TXN else 0))
count = int(database.get(b"count", b"0")) + (role == "add")
if role == "add":
    database.put(b"count", b"%d" % count)
    database.sync()
print(count)
time.sleep(int(seconds))
database.close()
environment.close()')

for name in plain logged registered; do
    hold a $name add
    check "$name: the host that has made the environment keeps a writer out" says busy b $name add
    check "  and a reader" says busy b $name read
    check "  but has a second user itself" says 2 a $name add
    check "  and lets the other host copy the files" on b cp -r b/team/$name "$WORK/$name.copy"
    check "the mount is reloaded" reload a
    check "  and still keeps the other host out" says busy b $name add
    release
    check "the kill of the user frees the environment" eventually has_no_locks $name
    check "  for the other host" says 3 b $name add
    check "  and then for the first" says 4 a $name add
    hold b $name read
    check "a host that has joined the environment keeps the other out" says busy a $name add
    release
done
check "the log names the region" grep -q 'gets EBUSY, because another host uses its database.*/team/plain/__db.001$' b.log

check "a private environment is written" says 1 a private add
hold a private read
check "  and has readers on both hosts" says 1 b private read
release
finish
