#!/bin/bash
# A takeover keeps the holder and the waiters of a fair lock, and a turn that comes while no worker runs is granted.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/../locks/actors.common"
# shellcheck source=tests/mount/reload/takeover.common
. "$(dirname "$0")/takeover.common"

start_pactd
boot_host b -o "$PATIENT"
install_program "$PACT_BIN/pactfs"
check "the first process mounts" take_over
actor_in a1 "$A" && actor_in a2 "$A" && actor b1 b && actor b2 b
does a1 'hold("queue")'
for name in b1 a2 b2; do does $name 'join("queue")' && begins $name 'lock()'; done
check "a second process takes over" take_over
check "the holder and the waiters stay" still_waits b1 a2 b2
check "the holder unlocks" gets a1 OK 'unlock()'
check "the other host is next" ends_with b1 OK
first=$SERVING
begin_takeover start
does b1 'unlock()'
thaw
check "a third process takes over" serves "$NEW"
check "it grants the turn that came meanwhile" ends_with a2 OK
check "  and no other" still_waits b2
does a2 'close()'
check "it frees the lock at the close" ends_with b2 OK
end_process "$first"
finish
