#!/bin/bash
# Another host changes a directory on a user's path, and the user's mount has not heard of that when the call begins.
# After a new time or attribute, the mount sends the change again by itself. After a withdrawn right, nothing changes.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

near=$WORK/near far=$WORK/far top=0
chmod 755 "$WORK"
start_pactd
start_mount "$near"
# The events of these would count as requests, so the user's mount comes later.
install -d -m 750 -g 1234 "$near"/{1..9} "$near"/{1..9}/above
install -d -o 1234 "$near"/{1..9}/above/in
for in in "$near"/*/above/in; do install -o 1234 /dev/null "$in/file"; done
python3 "$(dirname "$0")/../support/slow_link.py" "$PORT" 1000000000 >>"$WORK/relay" &
relay=$!
eventually test -s "$WORK/relay" || fail "the relay does not start"
mount_at "$far" "127.0.0.1:$(<"$WORK/relay")"

has_submitted() { grep -q '^in_flight [1-9]' "$far/.pact/session" || has_exited "$1"; } # PID
requests() { awk -v kind="$1" '$1 == kind { count = $2 } END { print count + 0 }' "$far/.pact/calls"; }

# race KIND CHANGE COMMAND...: In the next directory, the other host evaluates CHANGE, and then the user runs the command.
# The user's mount gets no answer until it has sent its request. Sets `status`, and `repeats` of the KIND.
race() {
    local requested caller
    top=$((top + 1))
    sync "$far" && ls -l "$far/$top/above/in" >/dev/null
    requested=$(requests "$1")
    : >"$WORK/relay"
    kill -USR1 $relay
    eventually grep -q held "$WORK/relay" || fail "the relay does not hold the answers"
    (cd "$near/$top" && eval "$2") || fail "$2"
    LC_ALL=C setpriv --reuid 1234 --regid 1234 --clear-groups "${@:3:$#-3}" "$far/$top/above/in/${*: -1}" 2>"$WORK/error" &
    caller=$!
    eventually has_submitted $caller || fail "the mount sends no request"
    kill -USR2 $relay
    wait $caller
    status=$?
    repeats=$(($(requests "$1") - requested - 1))
    sync "$near"
}
succeeds_at_once() { cat "$WORK/error" && ((status == 0 && repeats == 0)) && "$@"; } # CHECK...
has_changed_nothing() { ((status != 0)) && [[ $(ls "$near/$top/above/in") == file ]]; }

# The timed checks assume that the answers are held for less than the 2 seconds after which a change of names fails.
for change in 'touch above' 'touch ..' 'setfattr -n user.color -v red above/in'; do
    race mkdir "$change" mkdir new
    timed check "after $change, the kernel does not repeat mkdir" succeeds_at_once test -d "$near/$top/above/in/new"
done
race create 'touch above' cp /dev/null new
timed check "nor the creation of a file" succeeds_at_once test -f "$near/$top/above/in/new"
race setxattr 'touch above' setfattr -n user.color -v blue file
timed check "nor a new attribute" succeeds_at_once getfattr -n user.color "$near/$top/above/in/file"

for change in 'chmod 700 above' 'chgrp 0 above' 'chown 0 above/in' 'mv above old && mkdir -m 700 above && mv old/in above'; do
    race mkdir "touch . && $change" mkdir new
    check "mkdir changes nothing after $change" has_changed_nothing
    timed check "and gets EACCES" grep 'Permission denied' "$WORK/error"
done

kill $relay
stop_mount "$far"
stop_mount "$near"
stop_pactd
finish
