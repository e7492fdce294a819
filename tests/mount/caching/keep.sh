#!/bin/bash
# keep= names a path. The mount keeps whatever is created at that path or renamed to it, and evicts what has left it. A
# path that does not exist is no error, with any key.
# Label: default reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
A=$WORK/a

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$A"
deploy() { mkdir -p "$A/$1/web/deep" && echo "$2" >"$A/$1/web/deep/settings"; }
for place in team/conf team/app/conf team/swapped staging/new staging/parent/conf staging/other; do deploy "$place" "$place"; done
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null || fail "grant"
paths=keep=/team/conf,keep=/team/app/conf,keep=/team/swapped,keep=/team/later/conf,keep=/team/file,keep=/staging/none
start_mount "$WORK/all" -o "$paths"
start_mount "$WORK/team" -o "key=$WORK/team.key,$paths"
start_mount "$WORK/sub" -o "root=/team,${paths//\/team/}"

mv "$A/team/conf" "$A/team/conf.old" && mv "$A/staging/new" "$A/team/conf"
mv "$A/team/app" "$A/staging/app.old" && mv "$A/staging/parent" "$A/team/app"
python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).renameat2(-100, sys.argv[1].encode(), -100, sys.argv[2].encode(), 2))' \
    "$A/staging/other" "$A/team/swapped" || fail "exchange"
deploy team/later/conf later
echo file >"$A/team/file"

# Following a path takes one round trip for each of its directories. Each sync waits for one such round trip.
for mnt in all team sub; do for _ in 1 2 3 4 5; do sync "$WORK/$mnt"; done; done
kill_replica 1
has() { [[ $(<"$top/$1/web/deep/settings") == "$2" ]]; }
for top in "$WORK/all/team" "$WORK/team/team" "$WORK/sub"; do
    name=${top#"$WORK/"}
    check "$name: a directory that was renamed to the path is kept" has conf staging/new
    check "$name: a directory whose parent was renamed into the path is kept" has app/conf staging/parent/conf
    check "$name: a directory that was exchanged into the path is kept" has swapped staging/other
    check "$name: a path that was created later is kept" has later/conf later
    check "$name: a file at the path is kept" test "$(<"$top/file")" == file
done
start_replica 1

names() { value_of "$WORK/all/.pact/session" names && echo "$VALUE"; }
eventually mkdir "$A/team/conf/many" || fail "no write after the restart"
for i in {1..100}; do : >"$A/team/conf/many/$i"; done
sync "$WORK/all"
check "what is made below the path is kept" test "$(names)" -gt 100
mv "$A/team/conf" "$A/staging/retired"
is_let_go() { touch "$A/staging/retired/many/changed" && (($(names) < 100)); }
check "a directory that has left the path is let go" eventually is_let_go

for mnt in all team sub a; do stop_mount "$WORK/$mnt"; done
stop_ensemble
finish
