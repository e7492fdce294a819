#!/bin/bash
# Rules 1 and 11 of WRITING hold with a granted key, and on a host whose clock is wrong.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
preload=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit)
check "libfaketime is there" test -n "$preload"
# AddressSanitizer normally demands to be loaded before libfaketime.
export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0
a=$WORK/a b=$WORK/b

# The first change of the mount `a` is the truncation, so only its start has shown it the leader's clock.
play() {
    python3 - "$a/d" "$b/d" <<'END'
import os, pathlib, subprocess, sys
here, there = map(pathlib.Path, sys.argv[1:])
def settle(): subprocess.run(['sync', here, there], check=True)
for name in 'log', 'grown': (there / name).write_bytes(b'old')
settle()
with open(here / 'log', 'wb'), open(there / 'log', 'ab') as other:
    other.write(b'later')
with open(here / 'grown', 'r+b') as own, open(there / 'grown', 'ab') as other:
    os.posix_fallocate(own.fileno(), 0, 6)
    other.write(b'er')
settle()
seen = [(there / name).read_bytes() for name in ('log', 'grown')]
assert seen == [b'later', b'older\0'], seen
END
}
judge() { # WHAT
    check "a truncation and a growth keep a later append, $1" play
    stop_mount "$a"
}

# A new worker has not seen what the mount's start has shown.
reload_mount() { "$PACT_BIN/pactfs" --reload "$a"; }
kill_worker() { kill -9 "$(worker_of "$(mount_pid "$a")")"; }

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null || fail "no keys"
start_pactd --key "$KEYS/replica.key"
start_mount "$b"
mkdir "$b/d"
ctl grant --key-out "$KEYS/team.key" team /d rw >/dev/null || fail "no grant"
team=$KEYS/team.key
KEYS='' start_mount "$a" -o "key=$team"
judge "with a granted key"
for offset in +1h -1h; do
    LD_PRELOAD=$preload FAKETIME=$offset FAKETIME_DONT_FAKE_MONOTONIC=1 start_mount "$a"
    judge "with the clock at $offset"
done
for renew in reload_mount kill_worker; do
    [[ $renew != kill_worker ]] || needs resent_calls || continue
    LD_PRELOAD=$preload FAKETIME=+1h FAKETIME_DONT_FAKE_MONOTONIC=1 start_mount "$a"
    $renew || fail "$renew has failed"
    judge "with a wrong clock after $renew"
done
stop_mount "$b"
stop_pactd
finish
