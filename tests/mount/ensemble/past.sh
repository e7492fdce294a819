#!/bin/bash
# pactctl export --at: a directory as it was at an earlier zxid or time, as far back as the log goes.
. "$(dirname "$0")/../support/lib.sh"

start_pactd --snapshot-every 100
ctl mkdir -p /app/old
ctl create /app/config first >/dev/null
zxid=$(ctl --json create /app/mark x | sed -E 's/.*"zxid":([0-9]*).*/\1/')
ctl rm -r /app/old >/dev/null
ctl set /app/config second
ctl create /app/new x >/dev/null

# at WHEN FILE: prints the content that the file had at that time
at() { ctl export --at "$1" /app - | tar -xO "./$2"; }
names_at() { ctl export --at "$1" /app - | tar -t | tr '\n' ' '; }
check "files are as they were at a zxid" test "$(at "$zxid" config)" = first
check "and directories" test "$(names_at "$zxid")" = './ ./config ./mark ./old/ '
check "also in hexadecimal" test "$(at "$(printf 0x%x "$zxid")" config)" = first
check "a later zxid is now" test "$(at 0xffffffffffff config)" = second
check "the same is there without --at" test "$(ctl export /app - | tar -xO ./config)" = second

# The time counts from when pactctl has started, which takes seconds on an emulated machine.
began=${EPOCHREALTIME/./}
ctl sync >/dev/null
ago=$((1 + 4 * (${EPOCHREALTIME/./} - began) / 1000000))
sleep $((ago + 1)) # The test needs time to pass.
ctl set /app/config third
check "files are as they were $ago s ago" test "$(at "-${ago}s" config)" = second

# This is the example of pactctl(1).
start_mount "$WORK/m"
pactctl() { ctl "$@"; }
changed() { (cd "$WORK" && eval "$(example reference/pactctl.md 'mkdir then' | sed "s,-1d,$zxid,; s,/mnt/pact,m,") -q"); }
check "diff finds what has changed since" test "$(changed | tr '\n' ';')" = \
    'Files then/config and m/app/config differ;Only in m/app: new;Only in then: old;'
stop_mount "$WORK/m"

refused() { # WORDS STATUS ARGUMENT...
    local words=$1 status=$2 text code=0
    shift 2
    text=$(ctl export "$@" 2>&1 >/dev/null) || code=$?
    echo "status $code: $text"
    ((code == status)) && [[ $text == *"$words"* ]]
}
check "a time that is none is refused" refused 'not a zxid' 2 --at sometime /app "$WORK/x.tar"
check "what was not there yet is told" refused 'no such znode' 1 --at 0x100000001 /app "$WORK/x.tar"

# A replica rebuilds the past from the nearest snapshot. States from before the oldest snapshot are gone.
start_mount "$WORK/m"
snapshots() { find "$DATA" -name 'snapshot-*' | sort; }
snapshot_is_new() { [[ $(snapshots) != "$before" ]]; }
for round in 1 2 3 4; do
    before=$(snapshots)
    for _ in {1..9}; do head -c 1000000 /dev/urandom >"$WORK/m/app/large"; done
    for i in {1..110}; do echo "$round $i" >"$WORK/m/app/mark"; done
    eventually snapshot_is_new || fail "there is no snapshot"
done
stop_mount "$WORK/m"
now=$(ctl --json set /app/mark before | sed -E 's/.*"zxid":([0-9]*).*/\1/')
ctl set /app/mark after
check "it begins with the nearest snapshot" test "$(at "$now" mark)" = before
check "what the log has no more is told" refused 'does not go back so far' 1 --at "$zxid" /app "$WORK/x.tar"
check "and leaves no file" test ! -e "$WORK/x.tar" -a ! -e "$WORK/x.tar.partial"
stop_pactd
start_pactd
check "it works after a start" test "$(at "$now" mark)" = before
for snapshot in $(snapshots); do noise 64 | dd of="$snapshot" bs=1 seek=4096 conv=notrunc status=none; done
check "a damaged snapshot is not taken for a past that is gone" refused 'cannot be read' 1 --at "$now" /app "$WORK/x.tar"
check "also once it is known to be damaged" refused 'cannot be read' 1 --at "$now" /app "$WORK/x.tar"
for snapshot in $(snapshots); do dd if=/dev/zero of="$snapshot" bs=16 count=1 conv=notrunc status=none; done
check "nor is one without its header" refused 'cannot be read' 1 --at "$now" /app "$WORK/x.tar"
stop_pactd
finish
