#!/bin/bash
# When a directory leaves a key's grant, that key's mount sees it move away. When the directory comes back, it can be
# used and watched as before, even by a process that has stayed in it.
# Also by name
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

heard() { grep -q " $1" "$WORK/events"; }

KEYS=$WORK/keys
mkdir "$KEYS"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null || fail "there are no keys"
start_pactd --key "$KEYS/replica.key"
start_mount "$A"
mkdir -p "$A"/{team/{job/below,done},away}
ctl grant --key-out "$KEYS/team.key" team /team rw >/dev/null || fail "there is no grant"
KEYS='' start_mount "$B" -o "key=$WORK/keys/team.key"

exec {inside}<"$B/team/job/below"
watch "$B/team" "$B/team/job" "$B/team/job/below"
mv "$A/team/job" "$A/away"
check "the directory above hears it move away" eventually heard '0 MOVED_FROM,ISDIR [0-9]* job'
mv "$A/away/job" "$A/team/done"
sync "$B"
announced
check "its own watch goes on" not heard DELETE_SELF
check "a name can be made in it" mkdir "$B/team/done/job/here"
check "a name can be made in the directory below it" mkdir "$B/team/done/job/below/here"
mkdir "$A/team/done/job/below/there"
check "another host's change below it is heard" eventually heard '2 CREATE,ISDIR 0 there'
none_refused
end_watch
exec {inside}<&-
stop_two
finish
