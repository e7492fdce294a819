#!/bin/bash
# Our Noise agrees with Debian's dissononce in both roles, with random keys, prologues and payloads, and notices a changed bit.
# Label: default unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

python3 -c 'import dissononce' 2>/dev/null || skip "python3-dissononce is not installed"
for role in initiator responder; do
    check "as the $role" python3 -B "$(dirname "$0")/noise_library.py" "$PACT_TESTS/noise_peer" $role
done
finish
