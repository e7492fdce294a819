#!/bin/bash
# A cluster that the last release has set up is upgraded host by host, and its hosts then get keys of their own. The
# invitations and the mounts of that release keep working until the shared key is retired.
# Label: costly
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
find_released 2f784614630e || skip "$RELEASED"
new=$PACT_BIN

old() { PACT_BIN=$RELEASED "$@"; }
mount_host() { SERVERS=file:$WORK/$1/servers start_mount "$WORK/mnt-$1" -o "key=$WORK/$1/mount.key"; }
session_of() { value_of "$WORK/mnt-$1/.pact/session" session && echo "$VALUE"; }
upgrade() { stop "$1" && PACT_BIN=$new start "$1" && eventually have_voters 1 2 3; }
has_tokens() { on 1 invite --once >"$WORK/token" 2>&1; }
is_verified() { [[ $(on 2 -j sessions | jq --arg host "$1" 'select(.host == $host) | .host_verified') == true ]]; }

old found
old join_members 2 3
old on 1 invite >"$WORK/released"
old on client join - <"$WORK/released" >/dev/null
old mount_host client
session=$(session_of client)

upgrade 1 || fail "replica 1 does not come back"
exits 1 "too old" on 1 invite --once
exits 1 "too old" on client host rekey
check "the refused rekey leaves no file" test ! -e "$WORK/client/joining.key"
check "in the middle of the upgrade, an old host can still join" old on middle join - < <(on 1 invite)
for host in 2 3; do upgrade $host || fail "replica $host does not come back"; done
check "after the upgrade, invitations have tokens" eventually has_tokens
check "an invitation of the release still admits a host" on late join - <"$WORK/released"
check "that host can write" on late mkdir /late

for host in 1 2 3 client; do check "host $host gets its own key" on $host host rekey --name "host-$host"; done
check "the old mount goes on" eventually mkdir "$WORK/mnt-client/before"
check "the shared key is retired" on 1 host retire-shared-key --force
check "the old mount changes to its host's key" eventually is_verified host-client
check "and writes" mkdir "$WORK/mnt-client/after"
check "and has kept its session" test "$(session_of client)" = "$session"
check "the invitation of the release is refused" not on refused join - <"$WORK/released"
gives "the members are known by name" "host-1 host-2 host-3" xargs < <(on 1 -j hosts | jq -r 'select(.role == "member") | .name')
stop_mount "$WORK/mnt-client"
stop 1 2 3
finish
