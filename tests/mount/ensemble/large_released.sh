#!/bin/bash
# A mount of the second release cannot hold a file above 1 MiB. It must go on working, and must not damage such a file.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"

find_released d47261b || skip "$RELEASED"
cd "$WORK" || exit 1
head -c 3M /dev/urandom >large
head -c 100K large >small
has() { cmp "$2" <(ctl get "$1"); } # PATH FILE
is_refused() { sync old && [[ $(cat "old/$1" 2>&1) == *'Permission denied' ]]; }
reads() { sync old && cmp "$2" "old/$1"; } # NAME FILE
write_to_open() { dd if=small conv=fsync status=none >&5; }
start_pactd
ctl create /before - <large >/dev/null
ctl create /grows - <small >/dev/null
ctl create -d /directory - <large >/dev/null
PACT_BIN=$RELEASED start_mount "$WORK/old"
session=$(grep '^session' old/.pact/session) || fail "the mount has no session"

check "a large file is listed" grep -x before <(ls old)
check "it cannot be opened for reading" is_refused before
check "a directory with large data can be used" cp small old/directory/file
exec 5<>old/grows
ctl set /grows - <large >/dev/null
check "a file that has grown cannot be opened for reading" is_refused grows
check "a descriptor that was open cannot write into the file" not write_to_open
exec 5>&-
check "the file is unharmed" has /grows large
echo more >>old/grows
check "an append goes to the file's real end" has /grows <(cat large && echo more)
ctl set /grows - <small >/dev/null
check "a file that has shrunk can be read again" reads grows small
check "a large file can be replaced" cp small old/before
check "the replaced file can be read" reads before small
check "the mount has kept its session" test "$(grep '^session' old/.pact/session)" = "$session"
check "pactctl of that release gets a large directory's data" cmp large <(PACT_BIN=$RELEASED ctl get /directory)
stop_mount "$WORK/old"
stop_pactd
finish
