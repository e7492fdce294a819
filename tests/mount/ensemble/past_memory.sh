#!/bin/bash
# Reading the past costs a replica only the memory of the requested directory. That holds whether the rest of the tree
# has large files or many small ones, and for any number of clients. A directory that does not fit is refused, and the
# replica keeps running.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

[[ ! ${PACT_SANITIZED:-} ]] || skip "a sanitizer's memory would be measured"
m=$WORK/m small=$(limit 1000000 100000) # Fewer files would take less memory than costs_little allows.
start_pactd
ctl mkdir /pub /large /many >/dev/null
head -c 300000 /dev/urandom >"$WORK/content"
start_mount "$m"
cp "$WORK/content" "$m/pub/early"
# fill DIRECTORY FILES BYTES
fill() {
    python3 - "$2" "$3" >"$WORK/fill.tar" <<'END'
import os, sys, tarfile
count, size = map(int, sys.argv[1:])
content = os.urandom(size) + bytes(-size % 512)
header = tarfile.TarInfo('00000000')
header.size = size
template = bytearray(header.tobuf(tarfile.USTAR_FORMAT))
template[148:156] = b' ' * 8
rest = sum(template[8:])
for i in range(count):
    name = b'%08d' % i
    sys.stdout.buffer.write(name + template[8:148] + b'%06o\0 ' % (rest + sum(name)) + template[156:] + content)
sys.stdout.buffer.write(bytes(1024))
END
    ctl import "$WORK/fill.tar" "$1" >/dev/null || fail "no import into $1"
}
fill /many "$small" 100
fill /large 70 1000000
cp "$WORK/content" "$m/pub/late"
then=$(ctl digest | cut -d' ' -f1)
rm "$m"/pub/*

mib() { awk -v key="$1:" '$1 == key { print int($2 / 1024) }' "/proc/$PACTD_PID/status"; }
# costs_little COMMAND...: the command succeeds, and the replica's memory grows by less than /many or /large take
costs_little() {
    echo 5 >"/proc/$PACTD_PID/clear_refs"
    local before
    before=$(mib VmRSS)
    "$@" || return
    echo "from $before MiB to $(mib VmHWM) MiB"
    (($(mib VmHWM) - before < 25))
}
look() { cmp "$m/pub/.pact/at/$then/early" "$WORK/content" && cmp "$m/pub/.pact/at/$then/late" "$WORK/content"; }
export_one() { ctl export --at "$then" /pub - | tar -xO ./early | cmp - "$WORK/content"; }
export_at_once() {
    local pids=() pid
    for _ in 1 2 3; do
        export_one &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || return; done
}
is_too_large() { [[ $(ls "$m/large/.pact/at/$then" 2>&1) == *'File too large' ]]; }
check "a small directory costs little" costs_little look
check "so do several exports at once" costs_little export_at_once
check "so does the refusal of a directory that a mount cannot show" costs_little is_too_large
check "which an export has" test "$(ctl export --at "$then" /large - | tar -xO | wc -c)" == 70000000

echo "# a replica with little memory left"
prlimit --pid "$PACTD_PID" --data=$((($(mib VmData) + 100) << 20))
check "a large directory is refused" ctl_refuses 'too much to be shown at once' 1 export --at "$then" /large "$WORK/x.tar"
check "so is the whole tree" ctl_refuses 'too much to be shown at once' 1 export --at "$then" / "$WORK/x.tar"
check "the log says why" grep -q 'a look into the past is refused: .* MiB of memory' "$WORK/pactd.log"
check "a small directory is still shown" export_one
stop_mount "$m"
stop_pactd
finish
