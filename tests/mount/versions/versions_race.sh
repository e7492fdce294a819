#!/bin/bash
# With -o ro,versions no read is torn and none goes back, while another host changes the files in place and by rename
# (version_race.c). The reader's replica is the leader, and dies halfway. With PACT_SOAK there are 1,000,000 reads.
# The second run has so large a directory that the mount fetches each large file's content on demand.
# In the third run, another process syncs the readers' directory all the time.
# Last, a script starts again and again while it is rewritten, so its start meets the ghosts that announce the writes.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

A=$WORK/a B=$WORK/b patient=session_timeout=300s,op_timeout=60s

race() { # DIRECTORY COMMAND...: the command runs halfway
    local racer
    sync "$B"
    : >"$WORK/race.log"
    "$PACT_TESTS/version_race" "$A/$1" "$B/$1" "$(repeated 1000000)" >"$WORK/race.log" &
    racer=$!
    PATIENCE=600 started "$WORK/race.log" $racer halfway "the race"
    "${@:2}"
    kill -USR1 $racer
    ended $racer "the race"
    pass "$1: $(tail -1 "$WORK/race.log")"
}

kill_leader() {
    local dead
    dead=$(leader)
    kill_replica "$dead"
    eventually leader || fail "nobody leads"
    start_replica "$dead"
}

rewrite_script() { printf '#!/bin/true\n' >"$A/script"; }
start_often() { for ((i = $(repeated 2000); i > 0; i--)); do "$B/script" || return; done; }

start_ensemble 3
start_mount "$A" -o "$patient,commit=1h"
start_mount_on "$(leader)" "$B" -o "$patient,ro,versions"
mkdir "$A"/{small,large,synced}
for i in {1..5}; do head -c 900000 /dev/urandom >"$A/large/ballast-$i"; done
race small kill_leader
race large true
while [[ ! -e $WORK/synced ]]; do sync "$B/synced"; done &
syncer=$!
race synced true
touch "$WORK/synced"
wait $syncer
rewrite_script && chmod +x "$A/script" && sync "$B"
while [[ ! -e $WORK/enough ]]; do rewrite_script; done &
rewriter=$!
check "a script that is being rewritten always starts" start_often
touch "$WORK/enough"
wait $rewriter
check "no invalidation was late" not grep 'old version' "$B.log"
stop_mount "$B"
stop_mount "$A"
stop_ensemble
finish
