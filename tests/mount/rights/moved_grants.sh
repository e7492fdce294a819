#!/bin/bash
# A key acts as a user, who may pass /home but may not list it. A granted directory moves there while one of its files is open.
# The mount finds the directory at its new path, and stores the descriptor's first write.
# A grant that the mount has never used is found too, and its move disturbs no other open file.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys admin=$WORK/admin user=$WORK/user
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$admin"
mkdir -m 711 "$admin/home"
append() { echo second >&3; }

cases=0
try_move() { # FROM TO [MOUNT-OPTION]
    local name=project$((++cases)) title="from /$1 to /$2${3:+ with $3}"
    local from=$1/$name to=$2/$name
    install -d -o 1000 -g 1000 "$admin/$from" "$admin/$2"
    install -o 1000 -g 1000 /dev/stdin "$admin/$from/log" <<<first
    { ctl grant --as 1000:1000 --key-out "$WORK/$name.key" "$name" / rw && ctl grant "$name" "/$from" rw; } >/dev/null || fail grant
    start_mount "$user" -o "key=$WORK/$name.key${3:+,$3}"

    exec 3>>"$user/$from/log"
    mv "$admin/$from" "$admin/$to"
    sync "$user"
    check "$title: the new path leads to the file" test "$(<"$user/$to/log")" == first
    check "$title: the descriptor writes" append
    exec 3>&-
    sync "$user/$to/log" "$admin"
    check "$title: the write is stored" test "$(xargs <"$admin/$to/log")" == "first second"
    stop_mount "$user"
}

for option in '' keep=/; do
    try_move home/alice home/alice/archive "$option"
    try_move home/alice home/bob "$option"
    try_move stage home/bob "$option"
done

# The mount has listed /home, but has never looked at the grant. The move must not interrupt the mount's other work.
install -d -o 1000 -g 1000 "$admin"/{far/away/unused,home/carol,logs}
install -o 1000 -g 1000 /dev/stdin "$admin/logs/log" <<<first
{ ctl grant --as 1000:1000 --key-out "$WORK/idle.key" idle / rw && ctl grant idle /far/away/unused rw && ctl grant idle /home/alice rw; } \
    >/dev/null || fail grant
start_mount "$user" -o "key=$WORK/idle.key"
check "/home shows only the way to a grant" test "$(ls "$user/home")" == alice
exec 3>>"$user/logs/log"
python3 -c 'import os, sys; os.chdir(sys.argv[1]); os.rename("far/away/unused", "home/carol/unused"); os.rename("logs/log", "logs/log.1")' "$admin"
sync "$user"
check "a grant that the mount has not used is found after its move" test -d "$user/home/carol/unused"
check "a log that was renamed at that time takes a write" append
exec 3>&-
sync "$user/logs/log.1" "$admin"
check "which goes to the renamed file" test "$(ls "$admin/logs") $(xargs <"$admin/logs/log.1")" == "log.1 first second"
stop_mount "$user"

stop_mount "$admin"
stop_ensemble
finish
