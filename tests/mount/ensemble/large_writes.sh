#!/bin/bash
# Large files in an ensemble: a leader that dies between the parts of a write, a replica that lost its disk, slow links, and an
# ensemble that is founded from a backup.
# Label: default
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

support=$(realpath "$(dirname "$0")/../support")
cd "$WORK" || exit 1
head -c 16M /dev/urandom >largest
head -c 3M /dev/urandom >medium
has() { cmp "$2" <(ctl get "$1"); } # PATH FILE
zxid_of() { digest_of "$1" | cut -d' ' -f1; }
has_passed() { (($(zxid_of "$1") > $2)); } # I ZXID
# slow_link I BYTES_PER_SECOND: sets SLOW to an address at which replica I is that slow.
slow_link() {
    python3 "$support/slow_link.py" "${CLIENT_PORTS[$1]}" "$2" >"port-$1-$2" &
    eventually test -s "port-$1-$2" || fail "the slow link does not start"
    SLOW=127.0.0.1:$(<"port-$1-$2")
}
start_ensemble 3
eventually all_follow || fail "a replica does not follow"
ctl create /largest - <largest >/dev/null || fail "the largest file is not written"
ctl create /file old >/dev/null

echo "# the leader dies between two parts"
first=$(leader) && follower=$((first % 3 + 1))
slow_link "$follower" 1000000
mount_at "$WORK/slow" "$SLOW" -o op_timeout=2,commit=1h
before=$(zxid_of "$follower")
cp medium slow/file &
writer=$!
eventually has_passed "$follower" $((before + 3)) || fail "no part is logged"
check "a small write of the same mount succeeds" dd of=slow/small conv=fsync status=none <<<small
timed check "the small write has not waited for the large one" has /file <(printf old)
kill_replica "$first"
check "the file is still the old one" has /file <(printf old)
check "the write succeeds, though it takes longer than op_timeout" wait $writer
check "the file is the new one" has /file medium
check "it was changed once" grep '"version":1,' <(ctl --json stat /file)

echo "# a first read over the slow link"
ctl create /cold - <medium >/dev/null && sync slow
cmp medium slow/cold &
reader=$!
eventually waits_in $reader request_wait_answer || fail "the reader does not wait"
check "a small write succeeds meanwhile" dd of=slow/small conv=fsync status=none <<<again
timed check "the small write has not waited for the content" waits_in $reader request_wait_answer
check "the reader gets the content" wait $reader
stop_mount "$WORK/slow"

echo "# a replica that lost its disk"
rm -r "data-$first"
start_replica "$first"
check "it gets the same state" eventually same_digests
SERVERS=127.0.0.1:${CLIENT_PORTS[first]} check "it serves the largest file" has /largest largest

echo "# a backup"
ctl backup backup >/dev/null || fail "no backup is taken"
stop_ensemble
start_pactd --restore "$WORK/backup"
check "a restored ensemble has the largest file" has /largest largest
stop_pactd
start_pactd
check "it has the file after a restart from its snapshot" has /largest largest
stop_pactd
finish
