#!/bin/bash
# Provokes the errors and warnings of the manual that need a limit to be reached.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
cd "$WORK" || fail "no directory"

echo "# a cgroup with a history"
# The test only imitates the cgroup's files, so that the kernel kills nothing.
mkdir cgroup
if mount -t cgroup2 -o ro none cgroup && mount -t tmpfs none cgroup; then
    echo $((1 << 30)) >cgroup/memory.max
    echo oom_kill 2 >cgroup/memory.events
    start_pactd
    umount cgroup && umount cgroup
    logs_quote pactd.log 'out of memory before'
else
    leave_out "no cgroup2 can be mounted"
    start_pactd
fi
start_mount "$WORK/m" -o commit=1h

echo "# the last sequence number"
mkdir -p 'm/queue/{seq}'
ctl export /queue - | python3 -c 'import re, sys, tarfile
with tarfile.open(fileobj=sys.stdin.buffer, mode="r|") as old, tarfile.open("used.tar", "w") as new:
    for member in old:
        member.pax_headers = {key: re.sub(r"(sequence.)1\b", r"\g<1>9999999999", value) for key, value in member.pax_headers.items()}
        new.addfile(member)'
ctl import used.tar /used >/dev/null && sync m
check "the last number is given" mkdir 'm/used/{seq}'
gives_errno EOVERFLOW mkdir 'm/used/{seq}'

echo "# many files"
ulimit -n 8192 || { leave_out "a process cannot have 8192 descriptors" && finish; }
# Each process stays below its own limit, and starts the next one.
opener='import os, subprocess, sys
for _ in range(8000): os.open("m/used", os.O_RDONLY)
sys.exit(int(sys.argv[1]) and subprocess.call(sys.orig_argv[:-1] + [str(int(sys.argv[1]) - 1)]))'
gives_errno EMFILE python3 -c "$opener" 8
[[ ${PACT_SOAK:-} ]] || finish # The rest takes a minute.
mkdir m/many
seq -f 'create /many/%g old' 66000 | split -l 1000 - part-
# The limit is lowered between the writes and their commits, and only close reports the loss.
for part in part-*; do
    ctl limits file=default >/dev/null && ctl txn "$part" >/dev/null && sync m
    python3 -c 'import os, subprocess, sys
lower = subprocess.Popen(["xargs"] + sys.argv[1:], stdin=subprocess.PIPE)
for line in sys.stdin: os.pwrite(os.open("m" + line.split()[1], os.O_WRONLY | os.O_TRUNC), b"x", 4096)
lower.communicate(b"file=4K")' "$PACT_BIN/pactctl" -s "$SERVERS" limits <"$part" >/dev/null
done
logs_quote m.log 'have lost a write'
finish
