#!/bin/bash
# A reader of two files never sees the new first file with the old second one, while pactctl apply runs and leaders die.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

runs=150
[[ ! ${PACT_SOAK:-} ]] || runs=1000
cd "$WORK" && mkdir src || exit 1
apply() { printf '%08d' "$1" | tee src/first >src/second && ctl apply src /app >/dev/null; }
start_ensemble 3
apply 0 || fail "the first run fails"
start_mount "$WORK/m"
sync m
python3 - "$runs" <<'END' &
import pathlib, sys, time
files, newest = [pathlib.Path('m/app/first'), pathlib.Path('m/app/second')], 0
while newest < int(sys.argv[1]):
    for file in files:
        seen = int(file.read_text())
        assert seen >= newest, f'{file} has {seen}, after the other file had {newest}'
        newest = seen
    time.sleep(0)
END
reader=$!
for ((run = 1; run <= runs; run++)); do
    victim=''
    ((run % 50 != 25)) || victim=$(leader)
    apply $run &
    writer=$!
    [[ ! $victim ]] || { kill_replica "$victim" && start_replica "$victim"; }
    wait $writer || fail "run $run fails"
done
wait $reader
check "the reader has seen no mix in $runs runs" test $? = 0
check "each run has written once" grep -q "\"version\":$runs," <(ctl -j stat /app/first)
finish
