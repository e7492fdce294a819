#!/bin/bash
# A file that leaves a key's grant looks removed to that key's mount. Once the file is back, writes to it must be
# committed again, even if a descriptor has kept it open all the while.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
all=$WORK/all team=$WORK/team
start_mount "$all"
mkdir -p "$all/team/d" "$all/away"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null
start_mount "$team" -o "key=$WORK/team.key"

# written_after_return NAME: NAME is d/f or d, which leaves /team and comes back.
written_after_return() {
    echo old >"$all/team/d/f"
    sync "$team"
    exec 3<"$team/team/d/f"
    mv "$all/team/$1" "$all/away/moved"
    eventually not test -e "$team/team/$1" || return
    mv "$all/away/moved" "$all/team/$1"
    eventually test -e "$team/team/d/f" || return
    echo new | dd of="$team/team/d/f" conv=fsync status=none
    exec 3<&-
    sync "$all"
    [[ $(<"$all/team/d/f") == new ]]
}
check "a file that has come back" written_after_return d/f
check "a file whose directory has come back" written_after_return d
check "a file whose directory has come back" written_after_return d

exec 3<&-
stop_mount "$team"
stop_mount "$all"
stop_ensemble
finish
