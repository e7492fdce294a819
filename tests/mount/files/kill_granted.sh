#!/bin/bash
# The rule for a kill holds on a mount with a granted key, and for a file that its users reach by different hard links.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"
needs shared_mappings || skip
python3 -c 'import lmdb, plyvel' 2>/dev/null || skip "python3-lmdb or python3-plyvel is not installed"

KEYS=$WORK/keys team=$WORK/a/team
mkdir "$KEYS" && "$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
{ ctl mkdir /team && ctl grant --key-out "$WORK/team.key" team /team rw; } >/dev/null || fail "there is no key"
KEYS='' start_mount "$WORK/a" -o "key=$WORK/team.key,$PATIENT,commit=1h"

for cell in 'sqlite-wal-synced reader' 'sqlite-delete-unsynced writer' 'sqlite-wal-synced worker'; do
    read -r store blow <<<"$cell"
    [[ $blow != worker ]] || needs resent_calls || continue
    mkdir "$team/$store-$blow"
    check "$store, $blow" python3 -B "$FSX/kill_table.py" play "$team/$store-$blow" "$store" "$blow" 2 "$(mount_pid "$WORK/a")" </dev/null
done

# One process stores through the first name. A process that has mapped the second name is killed, and then the first process ends.
store_beside_kill() {
    python3 - "$@" <<'END'
import mmap, os, signal, sys
def mapped(path): return mmap.mmap(os.open(path, os.O_RDWR), 0)
first, second = sys.argv[1:]
ready, tell = os.pipe()
view = mapped(first)
if not (victim := os.fork()):
    view.close()
    view = mapped(second)
    os.write(tell, view[:1])
    signal.pause()
os.read(ready, 1)
view[:4] = b'kept'
os.kill(victim, signal.SIGKILL)
os.waitpid(victim, 0)
END
}
head -c 4096 /dev/zero >"$team/first"
ln "$team/first" "$team/second"
check "a process stores beside a killed one" store_beside_kill "$team/first" "$team/second"
sync "$team/first"
check "the replica has the store" cmp -n 4 <(echo kept) <(ctl get /team/second)

stop_mount "$WORK/a"
stop_ensemble
finish
