#!/bin/bash
# A watcher hears each change that its mount has missed, once and in order: after a reconnect to the same replica or to another
# one, after a lost session, and after its worker was killed. A mount with a granted key hears no name from outside its grant.
# Label: default essential reloading delays
# Also by name: essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 3
start_mount_on 1 "$A"
mkdir -p "$A/team/in" "$A/other"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null || fail "grant"

heard() { awk '$3 ~ /^(CREATE|DELETE|MOVED_|CLOSE_WRITE)/ { print $3, $5 }' "$WORK/events" | paste -sd ';'; }
has_heard() { [[ $(heard) == "$1" ]]; }
expect() { # WHAT EVENTS
    check "$1" eventually has_heard "$2" || echo "#   heard: $(heard)"
    end_watch
}
persist() { eventually "$@" || fail "$*"; }

# A comparison of the old and the new tree would miss the first six of these events.
work() {
    persist mkdir "$A/team/in/brief"
    rmdir "$A/team/in/brief"
    echo job >"$A/team/in/job"
    mv "$A/team/in/job" "$A/team/in/done"
    rm "$A/team/in/done"
    mkdir "$A/team/in/$1"
}
worked() { echo "CREATE,ISDIR brief;DELETE,ISDIR brief;CREATE job;CLOSE_WRITE job;MOVED_FROM job;MOVED_TO done;DELETE done;CREATE,ISDIR $1"; }
begin_watch() { sync "$B" && ls "$B/team/in" >/dev/null && eventually settled && watch "$B/team/in"; }

for key in "$KEYS/mount.key" "$WORK/team.key"; do
    who=$(basename "$key" .key)
    mount_at "$B" "127.0.0.1:${CLIENT_PORTS[3]}" -o "key=$key,session_timeout=120s"
    begin_watch
    kill_replica 3
    work "$who-same"
    start_replica 3
    expect "$who: a mount hears what it missed while its replica was down" "$(worked "$who-same")"

    begin_watch
    head -c 600000 /dev/urandom >"$A/other/ballast" # With this much log, a replica writes a snapshot when it stops.
    "$PACT_BIN/pactctl" -s "127.0.0.1:${CLIENT_PORTS[3]}" -k "$KEYS/mount.key" stat /other/ballast >/dev/null || fail "stat"
    stop_replica 3
    work "$who-snapshot"
    start_replica 3
    expect "$who: a replica that starts from its last snapshot sends the changes after it" "$(worked "$who-snapshot")"

    if needs resent_calls; then
        begin_watch
        freeze "$(mount_pid "$B")"
        kill -9 "$(worker_of "$(mount_pid "$B")")"
        work "$who-worker"
        kill -CONT "$(mount_pid "$B")"
        expect "$who: a new worker raises the events of the time without a worker" "$(worked "$who-worker")"
    fi
    stop_mount "$B"
done

start_mount_on 3 "$B" -o "key=$WORK/team.key,session_timeout=120s"
begin_watch
worker=$(worker_of "$(mount_pid "$B")") at=$(replica_of "$B")
freeze "$worker"
kill_replica "$at"
work other-replica
mv "$A/team/in" "$A/other/in"
mkdir "$A/other/in/secret" && rmdir "$A/other/in/secret"
mv "$A/other/in" "$A/team/in"
mkdir "$A/team/in/back"
kill -CONT "$worker"
expect "another replica sends the missed changes, but none from while the directory was out of the grant" \
    "$(worked other-replica);CREATE,ISDIR back"
stop_mount "$B"
start_replica "$at"

start_mount "$B" -o session_timeout=1s
begin_watch
mkdir "$B/{ephemeral}alive"
worker=$(worker_of "$(mount_pid "$B")")
freeze "$worker"
sync "$A"
persist not test -e "$A/alive"
work expired
kill -CONT "$worker"
expect "a mount that has lost its session hears what it missed" "$(worked expired)"

stop_mount "$B"
stop_mount "$A"
stop_ensemble
finish
