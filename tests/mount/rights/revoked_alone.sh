#!/bin/bash
# A replica that is cut off cannot know whether a key was revoked. It therefore refuses new clients with a granted key.
# Mounts that were already connected can still read, even new directories and after their session is lost.
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys m=$WORK/m old=$WORK/old
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
start_mount "$m"
mkdir -p "$m/team/first"
head -c 100000 /dev/zero >"$m/team/first/much" # This file uses up what a listing prefetches.
mkdir "$m"/team/{soon,later}
for name in soon later; do echo "$name" >"$m/team/$name/file"; done
ctl grant --key-out "$WORK/team.key" team /team rw || fail "grant"
ctl grant --key-out "$WORK/left.key" left /team r || fail "grant"
start_mount_on 3 "$old" -o "key=$WORK/team.key" -o session_timeout=3s
mkdir "$old/team/{ephemeral}here"
eventually same_digests || fail "a replica lags behind"

echo "# replica 3 hears nothing of what the others do, and then is alone"
check "a mount has not all of it" test "$(sed -n 's/^names //p' "$old/.pact/session")" -lt 9
# The mount is stopped together with its replica. After seeing a later zxid elsewhere, the mount would rightly refuse
# this replica.
stopped=("$(worker_of "$(mount_pid "$old")")" "${REPLICA_PIDS[3]}")
freeze "${stopped[@]}"
all=$SERVERS SERVERS=127.0.0.1:${CLIENT_PORTS[1]},127.0.0.1:${CLIENT_PORTS[2]}
check "a key is revoked" ctl revoke left
kill_replica 1
kill_replica 2
kill -CONT "${stopped[@]}"
SERVERS=$all
state_is() { [[ $(sed -n 's/^state //p' "$old/.pact/session") == "$1" ]]; }
check "who was there reads on" eventually eval '[[ $(cat "$old/team/soon/file") == soon ]]'
check "the session of the mount is lost" eventually state_is expired
check "the mount can still read" eventually eval '[[ $(cat "$old/team/later/file") == later ]]'
mount_at "$WORK/admin" "$SERVERS"
check "a new mount with mount.key can read" test "$(cat "$WORK/admin/team/soon/file")" = soon
stop_mount "$WORK/admin"
comes() { # KEY
    mkdir -p "$WORK/new"
    timeout 60 "$PACT_BIN/pactfs" -o "key=$WORK/$1.key" "$SERVERS" "$WORK/new" 2>&1
}
said=$(comes left)
check "nobody comes with a revoked key: $said" test "${said##*: there is no leader*}" = ''
said=$(comes team)
check "nor with another that was granted" test "${said##*: there is no leader*}" = ''

echo "# the others are back"
start_replica 1
start_replica 2
eventually leader || fail "nobody leads"
said=$(comes left)
check "the key is known to be revoked: $said" test "${said##*revoked}" = ''
check "who was there goes on" eventually state_is connected
check "and can write" mkdir "$old/team/new"
check "the ephemeral of that session is gone" eventually test ! -e "$m/team/here"
stop_mount "$old"
stop_mount "$m"
stop_ensemble
finish
