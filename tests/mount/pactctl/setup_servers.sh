#!/bin/bash
# An idle mount keeps its host's list of servers up to date. The host therefore mounts again after the only server
# that its invitation named has gone.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

mount_host() { SERVERS=file:$WORK/9/servers KEYS=$WORK/9 start_mount "$WORK/mnt"; }
lists() { [[ $(grep -v '^#' "$WORK/9/servers" | xargs) == "$*" ]]; }

found
on 1 create /kept yes >/dev/null
on 1 invite | on 9 join - >/dev/null || fail "the host cannot join"
mount_host
join_members 2
check "the list gets a new member" eventually lists 127.0.0.{1,2}:7181
check "the first member is removed" on 1 member remove 1
check "the list loses that member" eventually lists 127.0.0.2:7181
gives "the list keeps its mode" 644 stat -c %a "$WORK/9/servers"
stop 1
stop_mount "$WORK/mnt"
mount_host
gives "the host mounts from the later member" yes cat "$WORK/mnt/kept"
stop_mount "$WORK/mnt"
stop 2
finish
