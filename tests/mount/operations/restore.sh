#!/bin/bash
# With pactd --restore, a new ensemble starts from a backup, whichever member is given the file.
# Label: essential
. "$(dirname "$0")/../support/lib.sh"

backup=$WORK/backup
start_ensemble 3
old=$(ctl --json status | sed -E 's/.*"cluster":"([^"]*).*/\1/')
ctl create /left 0 >/dev/null
ctl create /right 0 >/dev/null
ctl mkdir -p /queue
ctl create -s /queue/job- first >/dev/null
ctl create -t 20s /passing gone >/dev/null
ctl create -t 1h /lasting there >/dev/null
start_mount "$WORK/m"
mkdir "$WORK/m/{ephemeral}leader"
(exec 9<"$WORK/m/left" && flock 9 && exec sleep 1000) &
holder=$!
is_locked() { [[ $(ctl --json locks) ]]; }
eventually is_locked || fail "the lock is not there"
ln "$WORK/m/right" "$WORK/m/same"
setfattr -n user.note -v kept "$WORK/m/right"

# The two znodes always change together, so an inconsistent backup would show two different numbers.
(for ((i = 1;; i++)); do printf 'set /left %d\nset /right %d\n' "$i" "$i" | ctl txn - || exit; done) >/dev/null 2>&1 &
writer=$!
check "a backup is taken while a mount and others write" ctl backup "$backup"
kill "$writer"
wait "$writer" 2>/dev/null
zxid=$(ctl --json backup --check "$backup" | sed -E 's/.*"zxid":([0-9]*).*/\1/')
kill "$holder"
wait "$holder" 2>/dev/null
stop_mount "$WORK/m"
stop_ensemble
mkdir "$WORK/lost"
mv "$WORK"/data-* "$WORK/lost"

# as_it_was: checks the tree of the new ensemble
as_it_was() {
    check "znodes and data are back, of one moment" test "$(ctl get /left)" = "$(ctl get /right)"
    check "names of files, too" test "$(ctl get /same)" = "$(ctl get /right)"
    check "what went with a session is gone" not ctl stat /leader
    check "and its session, and its locks" test "$(ctl --json sessions; ctl --json locks)" = ""
    check "the cluster is another one" test "$(ctl --json status | sed -E 's/.*"cluster":"([^"]*).*/\1/')" != "$old"
    check "zxids go on" test "$(ctl --json status | sed -E 's/.*"digest"[^}]*"snapshot_zxid":([0-9]*).*/\1/')" -gt "$zxid"
    check "counters go on" test "$(ctl create -s /queue/job- next)" = /queue/job-0000000001
    check "TTLs run on" ctl stat /lasting
    check "and did not run meanwhile" ctl stat /passing
}

# What cannot be restored is refused, and leaves the directory as it was: empty.
refuses() { # PATTERN FILE
    local status=0
    "$PACT_BIN/pactd" --id 2 --data "$WORK/data-2" --ensemble "$ENSEMBLE" --restore "$2" 2>"$WORK/refusal" || status=$?
    cat "$WORK/refusal"
    ((status == 1)) && grep -q "$1" "$WORK/refusal"
}
head -c 500 "$backup" >"$WORK/half"
check "half a backup is refused" refuses 'the rest is missing' "$WORK/half"
check "a file of a data directory is refused" refuses 'no backup' "$WORK/lost/data-1/meta"
check "a missing file is told" refuses 'No such file' "$WORK/none"

for i in 1 3; do start_replica "$i"; done
start_replica 2 --restore "$backup"
eventually leader || fail "nobody leads"
as_it_was
check "all replicas have it" eventually same_digests
start_mount "$WORK/m"
check "mounts show it" test "$(getfattr --only-values -n user.note "$WORK/m/right")" = kept
stop_mount "$WORK/m"
ctl create /new yes >/dev/null
stop_ensemble
start_replica 1
start_replica 3
start_replica 2 --restore "$backup"
eventually leader || fail "nobody leads"
check "a later start passes the backup over" test "$(ctl get /new)" = yes
check "and says so" grep -q 'is passed over' "$WORK/replica-2.log"

# A replica whose disk was lost comes back with an option that stayed on its command line.
stop_replica 2
rm -r "$WORK/data-2"
ctl create /newer yes >/dev/null
start_replica 2 --restore "$backup"
check "one that is restored later follows the others" eventually same_digests
check "and nothing is lost" test "$(ctl get /newer)" = yes
stop_ensemble

rm -r "$WORK"/data-*
for i in 1 2 3; do start_replica "$i" --restore "$backup"; done
eventually leader || fail "nobody leads"
as_it_was
check "all replicas have it" eventually same_digests
stop_ensemble

# The backup can also be restored with other members and ports.
start_pactd --restore "$backup"
check "one replica alone can begin with it, too" test "$(ctl get /left)" = "$(ctl get /right)"
stop_pactd
finish
