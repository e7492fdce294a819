#!/bin/bash
# An outage ends the sessions of healthy services. service-discovery keeps those services until they have registered again.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
remount "$a" session_timeout=8s
remount "$b" session_timeout=8s,lost=none
remount "$c" session_timeout=120s
has_expired() { grep -qx 'state expired' "$1/.pact/session"; }
lacks() { ! grep -q "# $1" "${@:2}"; }
lists() { [[ $(cut -d ' ' -f 4 "$1" | xargs) == "$2" ]]; }

declare -A services
for name in dead deployed healthy; do
    apart 0 service-registry @/web run --check 'sleep 1' --interval 30 $name 127.0.0.1:80 sleep 1000 2>/dev/null &
    services[$name]=$!
    eventually test -s "$b/web/$name" -a -s "$c/web/$name" || fail "$name is not listed"
done
# An election in a process group of its own does not take the service along when it is fenced.
setsid sh -c 'setsid pactfs-recipes leader-election "$0/leader" sleep 1000 &
    exec pactfs-recipes service-registry "$0/beside" run web here sleep 1000' "$a" 2>/dev/null &
eventually holders leader 1 && eventually test -s "$a/beside/web"
inode=$(stat -c %i "$a/beside/web")

# One recipe loses its session, one keeps it, one is in its reload throughout, and one is fenced.
mkfifo gate
apart 1 service-discovery @/web short sh -c 'grep -c healthy short >>loaded' &
apart 2 service-discovery @/web long sh -c 'grep -c healthy long >>loaded' &
apart 1 service-discovery @/web busy sh -c 'grep -c healthy busy >>loaded; [ ! -p gate ] || { read -r x <gate; rm gate; }' &
setsid flock "$b/lock" pactfs-recipes service-discovery "$b/web" fenced &
files=(short long busy fenced)
for file in "${files[@]}"; do eventually lists "$file" 'dead deployed healthy' || fail "$file has no list"; done

stop_pactd
eventually has_expired "$a" && eventually has_expired "$b"
kill_hard "${services[dead]}"
start_pactd
began=$SECONDS
check "the entries go with their session" eventually test ! -e "$b/web/dead"
echo >gate
check "the living services register again" eventually test -s "$c/web/deployed" -a -s "$b/web/healthy" -a ! -e "$c/web/dead"
echo 127.0.0.1:81 >"$c/web/new"
for file in "${files[@]}"; do check "$file: a new service is listed" eventually grep -q new "$file"; done
kill_hard "${services[deployed]}"
check "a service that has returned and stopped leaves" eventually lacks deployed "${files[@]}"
for file in "${files[@]}"; do timed check "$file: the missing service is still awaited" lists "$file" 'dead healthy new'; done
check "a service that does not return leaves" eventually lacks dead "${files[@]}"
timed check "  after 15 seconds" test $((SECONDS - began)) -ge 14 -a $((SECONDS - began)) -le 19
check "each loaded list had the healthy service" not grep -x 0 loaded
is_listed_anew() { [[ -s $a/beside/web && $(stat -c %i "$a/beside/web") != "$inode" ]]; }
check "a service beside an election is listed again" eventually is_listed_anew
finish
