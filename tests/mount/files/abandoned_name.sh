#!/bin/bash
# A new file whose only write has failed is removed after its close. A program that opens the same name just then must get a
# file that lasts. The mount's threads are always delayed here, so that the removal often falls into the open.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

write_again() { # DIRECTORY
    python3 - "$1" <<'END'
import os, sys
os.mkdir(sys.argv[1])
for name in (f'{sys.argv[1]}/{number}' for number in range(1500)):
    fd = os.open(name, os.O_WRONLY | os.O_CREAT)
    for call in lambda: os.pwrite(fd, b'x', 1 << 20), lambda: os.close(fd):
        try:
            call()
        except OSError:
            pass
    with open(name, 'w') as file:
        file.write('kept')
    assert os.path.exists(name), f'{name} is lost'
END
}

start_pactd
ctl limits file=1M >/dev/null || fail "the limit is not set"
PACT_LOCK_DELAYS=$PACT_SEED start_mount "$WORK/a" -o commit=1h
check "each second write is kept" write_again "$WORK/a/d"
stop_mount "$WORK/a"
stop_pactd
finish
