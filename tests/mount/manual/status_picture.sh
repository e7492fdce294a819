#!/bin/bash
# Makes the manual's picture of the status page, from three replicas and two mounts. PICTURE=docs/status.png keeps the picture.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
installed chromium || skip
picture=$(realpath "${PICTURE:-$WORK/status.png}") http=$(free_ports 1)

start_ensemble 3
stop_replica 1
start_replica 1 --http "$http" --http-locks
eventually all_follow
start_mount_on 1 "$WORK/a"
start_mount_on 2 "$WORK/b"
mkdir "$WORK"/a/{locks,web}
echo 'workers = 4' >"$WORK/a/web/config"
flock --no-fork "$WORK/a/locks/report" sleep 1000 &
holder=$!
shows_lock() { [[ $(curl -s -m 20 "http://127.0.0.1:$http/") == */locks/report* ]]; }
check "the page shows the lock" eventually shows_lock

sandbox=()
((EUID)) || sandbox=(--no-sandbox) # Chromium does not start as root otherwise.
check "the browser takes the picture" chromium --headless "${sandbox[@]}" --disable-gpu --disable-quic --no-first-run \
    --disable-background-networking --disable-component-update --disable-sync --user-data-dir="$WORK/browser" --hide-scrollbars \
    --window-size=960,720 --screenshot="$picture" "http://127.0.0.1:$http/"
check "the picture is a PNG file" grep -qa PNG "$picture"

kill_hard $holder
stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_ensemble
finish
