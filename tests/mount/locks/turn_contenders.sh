#!/bin/bash
# The fair lock shares its directory between all languages of docs/locks.md, and with other locks: the recipe, the two examples of
# release 1.6.0 (listing/), Curator's mutex and kazoo's lock. In each queue, all contenders run until each has had five jobs, and
# no two jobs may overlap.
# Label: reloading
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
# shellcheck source=tests/mount/support/curator.common
. "$(dirname "$0")/../support/curator.common"
# shellcheck source=tests/mount/locks/languages.common
. "$(dirname "$0")/languages.common"
here=$(realpath "$(dirname "$0")")
cd "$WORK" || exit 1

# job QUEUE NAME fails once the queue has been stopped.
cat >job <<'END'
exec 8>"$1.alone"
flock -n 8 || echo "$2" >>"$1.overlaps"
sleep 0.02
echo "$2" >>"$1.jobs"
[ ! -e "$1.stop" ]
END
cat >with_kazoo.py <<'END'
import subprocess, sys
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1], timeout=40)
client.start(60)
while True:
    with client.Lock(sys.argv[2]):
        if subprocess.call(sys.argv[3:]):
            break
client.stop()
END
# This has the name that docs/locks.md gives for kazoo.
name=$(grep -o '{owner=$$}${me}__lock__{seq}' "$here/../../../docs/locks.md") || fail "the page has no name for kazoo"
cat >beside_kazoo <<END
lock=\$1 me=\$(cat /proc/sys/kernel/random/uuid) && shift
mkdir "\$lock/$name" && flock "\$lock/\$me"*/.pact/turn "\$@"
END
"$here/fair_script" >manual
prepare_languages
AGAIN=(sh -c 'while "$@"; do :; done' sh)

zookeeper=127.0.0.1:$(free_ports 1)
start_pactd --zookeeper "$zookeeper"
for host in a b; do boot_host $host -o session_timeout=300s; done
on a mkdir -m 777 "$WORK"/a/{languages,listing,curator,kazoo}
on b sync "$WORK/b"

declare -A contenders=()
contend() { # HOST NAME COMMAND...
    spawn "$1" "${@:3}" sh job "$queue" "$2" 2>>contenders.log
    contenders[$2]=$SPAWNED
}
all_have_run() {
    local name
    for name in "${!contenders[@]}"; do (($(grep -cx "$name" "$queue.jobs") >= 5)) || return; done
}
judge() {
    local pid
    check "$queue: these contenders get their turns: ${!contenders[*]}" eventually all_have_run
    touch "$queue.stop"
    for pid in "${contenders[@]}"; do eventually has_exited "$pid"; done
    check "  and no jobs overlap" not cat "$queue.overlaps"
    contenders=()
}
contend_by_turn() {
    contend a shell "${AGAIN[@]}" "$EXAMPLES/fair-lock" "$WORK/a/$queue"
    contend b python /usr/bin/python3 -B with_lock.py "$EXAMPLES" "$WORK/b/$queue"
}

queue=languages
holds_lock() { [[ $(on a "$@" "$WORK/a/new/$RANDOM") == 'I hold the lock' ]]; }
reports_loss() { # TEXT PROGRAM...
    local said
    ! said=$(on a "${@:2}" "$WORK/a/lost" sh -c 'rmdir "$0"/0*' "$WORK/a/lost" 2>&1) && grep "$1" <<<"$said"
}
if [[ -e FairLock.class ]]; then
    check "FairLock.java holds the lock" holds_lock "${JAVA[@]}" "$EXAMPLES/FairLock.java"
    check "  and reports a lost lock" reports_loss 'Stale file handle' "${JAVA[@]}" -cp . FairLock
fi
if [[ -e fair_lock ]]; then
    check "fair_lock.go holds the lock" holds_lock "${GO[@]}" run "$EXAMPLES/fair_lock.go"
    check "  and reports a lost lock" reports_loss 'the lock may have been lost' ./fair_lock
fi
contend_by_turn
contend b manual "${AGAIN[@]}" sh manual "$WORK/b/$queue"
[[ ! -e FairLock.class ]] || contend a java "${AGAIN[@]}" "${JAVA[@]}" -cp . FairLock "$WORK/a/$queue"
[[ ! -e fair_lock ]] || contend b go "${AGAIN[@]}" ./fair_lock "$WORK/b/$queue"
! installed node || contend a node node with_lock.js "$WORK/a/$queue"
judge

queue=listing
contend_by_turn
contend b listing-shell "${AGAIN[@]}" "$here/listing/fair-lock" "$WORK/b/$queue"
contend a listing-python /usr/bin/python3 -B with_lock.py "$here/listing" "$WORK/a/$queue"
contend b recipe "${AGAIN[@]}" "$PACT_BIN/pactfs-queue-lock" "$WORK/b/$queue"
judge

if has_curator; then
    queue=curator
    contend_by_turn
    contend a curator java -XX:TieredStopAtLevel=1 -cp "$CURATOR_JARS" "$here/MutexJobs.java" "$zookeeper" /$queue
    judge
fi

if /usr/bin/python3 -c 'import kazoo' 2>/dev/null; then
    queue=kazoo
    for host in a b; do contend $host "shell-$host" "${AGAIN[@]}" sh beside_kazoo "$WORK/$host/$queue"; done
    contend a kazoo /usr/bin/python3 with_kazoo.py "$zookeeper" /$queue
    judge
else
    leave_out "the package python3-kazoo is not installed"
fi
finish
