#!/bin/bash
# The random calls of one_process.sh, fsx.sh and claims.sh keep their results while the mount is reloaded again and again.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/../files/fsx/fsx.common"

needs shared_mappings || export WITHOUT="${WITHOUT:-} mmap"
needs tmpfile || export WITHOUT="${WITHOUT:-} tmpfile"
mount_tmpfs
start_pactd
for host in observer a b; do start_mount "$WORK/$host" -o "$PATIENT,commit=1h"; done
until [[ -e $WORK/end ]]; do reload "$A" 2>&1 && echo reloaded; done >"$WORK/reloads" &
reloader=$!
explore "a process gets the results of tmpfs" one_process.py "${COUNT:-$(repeated 200)}" "$WORK"/{tmpfs,a,b}
explore "processes on several hosts obey the rules" hosts.py "${COUNT:-$(repeated 100)}" "$WORK"/{observer,a,b}
check "each rename has one winner" python3 -B "$HERE/../coordination/claims.py" files "$A" "$B" "${COUNT:-$(repeated 600)}"
touch "$WORK/end"
wait $reloader
check "the mount was reloaded $(grep -cx reloaded "$WORK/reloads") times" grep -qx reloaded "$WORK/reloads"
check "only a lock on an unnamed file has prevented a reload" not grep -vE '^reloaded$|locks a file that has no name' "$WORK/reloads"
for host in observer a b; do stop_mount "$WORK/$host"; done
finish
