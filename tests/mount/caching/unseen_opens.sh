#!/bin/bash
# The kernel sends the mount no request for an open with O_PATH, nor for any open with -o versions. The mount therefore
# cannot fetch a large file's content at such an open, and a later read fails with ESTALE if that content is gone. The manual
# and the model of fsx_tree.sh allow this only because of what this test shows.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

# requests_of MNT FLAG: prints the kinds of request that each of many opens sends. Reading the counters sends a few itself.
requests_of() {
    python3 - "$@" <<'END'
import os, sys
from collections import Counter
mount, flag, times = *sys.argv[1:], 100
def counters():
    with open(mount + '/.pact/calls') as calls:
        return Counter({kind: int(count) for kind, count in map(str.split, calls)})
before = counters()
for _ in range(times):
    os.open(mount + '/file', getattr(os, flag))
print(*(kind for kind, count in (counters() - before).items() if count >= times and kind not in ('lookup', 'getattr')))
END
}
sends() { diff <(echo "$1") <(requests_of "${@:2}"); }

start_pactd
start_mount "$WORK/plain"
echo text >"$WORK/plain/file"
start_mount "$WORK/versions" -o ro,versions
check "an ordinary open reaches the mount" sends open "$WORK/plain" O_RDONLY
check "an open with O_PATH sends only what a stat sends" sends '' "$WORK/plain" O_PATH
check "so does an open with -o versions" sends '' "$WORK/versions" O_RDONLY
stop_mount "$WORK/versions"
stop_mount "$WORK/plain"
stop_pactd
finish
