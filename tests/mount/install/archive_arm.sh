#!/bin/bash
# A replica from the archive for arm64 runs under QEMU, in an ensemble with two replicas of this machine.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/archive.common"
[[ $(uname -m) == x86_64 ]] || skip "the cross compiler is run on x86-64 only"
installed qemu-aarch64-static || skip

# The launcher starts a further arm64 program, so the kernel must know QEMU. Only one user namespace is told.
cat >"$WORK/emulate" <<'END'
#!/bin/sh
exec unshare --user --map-root-user --mount sh -ec 'mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register; exec "$@"' - "$@"
END
sh "$WORK/emulate" true || skip "a user namespace cannot have a binfmt_misc of its own (Linux 6.7 can)"
make_archive "$WORK/archive" arm64
check "the archive has at most 15 MB" test "$(stat -c %s "$ARCHIVE")" -le 15000000
check "the programs are for arm64" grep AArch64 <(readelf -h "$WORK/archive/bin/pactd")
for program in pactd pactctl; do
    printf '#!/bin/sh\nexec sh %s %s "$@"\n' "$WORK"/{emulate,archive/bin/$program} | install -D /dev/stdin "$WORK/arm/$program"
done
on_arm() { PACT_BIN=$WORK/arm "$@"; }

KEYS=$WORK/keys
on_arm ctl keygen "$KEYS" >/dev/null
start_ensemble 3
stop_replica 3
on_arm start_replica 3
check "the three replicas form an ensemble" eventually all_follow
stop_replica 1
check "pactctl for arm64 writes, while the majority needs that replica" eventually on_arm ctl apply "$SOURCES/proto" /proto
start_replica 1
check "all replicas have the same digest" eventually same_digests
check "the files are whole" cmp "$SOURCES/proto/pact.proto" <(ctl get /proto/pact.proto)
stop_ensemble
finish
