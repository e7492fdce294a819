#!/bin/bash
# The size that fstat(2) shows is that of the version that the descriptor reads, even if the mount is slow to tell the
# kernel of another host's rewrite. strace delays each notification. nginx drops a connection if the two sizes differ.
# This test runs without reloads, because it needs the pid of the worker from its start.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
installed strace || skip

start_pactd
start_mount "$WORK/a"
ctl create /file x >/dev/null
sync "$WORK/a"
thread=$(grep -lx pact-client /proc/"$(worker_of "$(mount_pid "$WORK/a")")"/task/*/comm | cut -d/ -f5)
: >"$WORK/strace"
strace -o /dev/null -e trace=writev -e inject=writev:delay_enter=20ms -p "$thread" 2>"$WORK/strace" &
tracer=$!
started "$WORK/strace" $tracer attached strace

check "fstat and read agree during 40 rewrites" python3 - "$WORK/a/file" "$PACT_BIN/pactctl" "$SERVERS" <<'END'
import os, subprocess, sys
path, pactctl, servers = sys.argv[1:]
for size in range(2, 42):
    os.stat(path)
    subprocess.run([pactctl, '-s', servers, 'set', '/file', 'x' * size], check=True)
    text = b''
    while len(text) != size:
        fd = os.open(path, os.O_RDONLY)
        shown, text = os.fstat(fd).st_size, os.read(fd, 100)
        os.close(fd)
        assert shown == len(text), f'fstat shows {shown} bytes of {len(text)}'
END

kill $tracer
wait $tracer
stop_mount "$WORK/a"
stop_pactd
finish
