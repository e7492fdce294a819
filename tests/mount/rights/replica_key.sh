#!/bin/bash
# replica.key changes while three replicas run and programs write. The replicas switch one by one, by a restart or by
# reading the new file. Then the old key ends. No write is lost or waits long.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/keys.common
. "$(dirname "$0")/../support/keys.common"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
GAP_US=$(limit 1000000 5000000)

with() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$@"; }
longest_us() { sed -nE 's/.* max ([0-9]+) failed 0$/\1/p' "$1"; }

start_ensemble 3
cp -p "$KEYS/mount.key" "$WORK/mount.key"
start_mount "$WORK/mnt" -o "key=$WORK/mount.key"
mkdir "$WORK/mnt/paced" "$WORK/mnt/counted"
"$PACT_TESTS/pace" "$WORK/mnt/paced" >"$WORK/pace" &
pace=$!
(for ((n = 1; ; n++)); do mkdir "$WORK/mnt/counted/$n" && echo "$n" >>"$WORK/count" || exit; done) &
counter=$!

echo "# another key, beside the one in use"
check "it is made" with "$KEYS/replica.key" keygen --after "$KEYS/replica.key" "$WORK/next"
put 2 "$WORK/next/replica.key"
check "a replica takes it as it runs" takes 2 'its key counts, and still the one before'
check "and another" put 3 "$WORK/next/replica.key"
check "in its own time" takes 3 'its key counts, and still the one before'
put 1 "$WORK/next/replica.key"
stop_replica 1
start_replica 1
check "one is started again with it" eventually all_follow
check "the mounts' key of before is valid" with "$KEYS/mount.key" ls /
check "and so is the new one" with "$WORK/next/mount.key" ls /
check "a team's key is made with it" with "$WORK/next/mount.key" grant --key-out "$WORK/team.key" team /paced r

echo "# the old one ends"
cp -p "$WORK/next/mount.key" "$WORK/mount.key.new"
mv "$WORK/mount.key.new" "$WORK/mount.key"
old=$KEYS KEYS=$WORK/next # of pactctl
for i in 3 1 2; do
    end_old_key "$i"
    check "for replica $i" takes "$i" 'its key alone counts'
    check "which is not left alone" eventually all_follow
done
check "the mounts' key of before opens nothing" not with "$old/mount.key" ls /
check "nor does that of the replicas" not with "$old/replica.key" ls /
check "the new ones do" with "$WORK/next/mount.key" ls /
check "and the team's" with "$WORK/team.key" ls /paced

echo "# a file that would leave a replica alone"
"$PACT_BIN/pactctl" keygen "$WORK/foreign" >/dev/null
put 2 "$WORK/foreign/replica.key"
check "is reported" eventually grep -q 'has none of those in use' "$WORK/replica-2.log"
check "and changes nothing" eventually all_follow

echo "# who wrote all the while"
kill "$counter" "$pace"
wait "$counter" "$pace"
check "no write failed" test -n "$(longest_us "$WORK/pace")"
timed check "no write waited long: $(<"$WORK/pace")" test "$(longest_us "$WORK/pace")" -lt "$GAP_US"
sync "$WORK/mnt"
check "none of $(tail -n 1 "$WORK/count") is lost" test "$(find "$WORK/mnt/counted" -mindepth 1 | wc -l)" -ge "$(tail -n 1 "$WORK/count")"
finish
