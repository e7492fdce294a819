#!/bin/bash
# Each pair of contenders shares one directory, in both orders. The later one must wait, except for the pairs that docs/locks.md
# names. The hosts' names contain the marks of readers and of Curator.
# Label: default
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
# shellcheck source=tests/mount/support/curator.common
. "$(dirname "$0")/../support/curator.common"
here=$(realpath "$(dirname "$0")")
PATH=$PACT_BIN:$PATH
cd "$WORK" || exit 1

# A job runs while the test keeps the lock on ID.gate.
echo ': >"$1.in"; flock -s "$1.gate" true' >job
"$here/fair_script" >script
sed 's/{seq}{owner=$$}-$me/{owner=$$}${me}__lock__{seq}/; s/\*-"$me"/"$me"*/' script >script_for_kazoo
cat >with_kazoo.py <<'END'
import subprocess, sys, threading
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1], timeout=40)
client.start(60)
def contend(path, *job):
    with client.Lock(path):
        subprocess.call(['sh', *job])
for line in sys.stdin:
    threading.Thread(target=contend, args=line.split()).start()
END

zookeeper=127.0.0.1:$(free_ports 1)
start_pactd --zookeeper "$zookeeper"
for host in read-block-1 sherlock; do boot_host $host -o session_timeout=300s; done
kinds=(script queue reader writer semaphore election elect)
mkfifo curator.in kazoo.in
exec {curator}<>curator.in {kazoo}<>kazoo.in
if has_curator; then
    spawn sherlock sh -c 'exec "$@" <curator.in' sh java -XX:TieredStopAtLevel=1 -cp "$CURATOR_JARS" "$here/PairMutex.java" "$zookeeper"
    kinds+=(curator)
fi
if /usr/bin/python3 -c 'import kazoo' 2>/dev/null; then
    spawn sherlock sh -c 'exec "$@" <kazoo.in' sh /usr/bin/python3 with_kazoo.py "$zookeeper"
    kinds+=(kazoo script_for_kazoo)
else
    leave_out "the package python3-kazoo is not installed"
fi

contend() { # HOST KIND DIRECTORY ID
    local directory=$WORK/$1/$3 words
    case $2 in
    curator) echo "/$3 job $4" >&"$curator" && return ;;
    kazoo) echo "/$3 job $4" >&"$kazoo" && return ;;
    script*) words=(sh "$2" "$directory") ;;
    queue) words=(pactfs-queue-lock "$directory") ;;
    reader) words=(pactfs-shared-lock "$directory" read) ;;
    writer) words=(pactfs-shared-lock "$directory" write) ;;
    semaphore) words=(pactfs-semaphore "$directory" 1) ;;
    election) words=(pactfs-leader-election "$directory") ;;
    elect) words=(pactctl -s "$SERVERS" elect -m -t 300s "/$3") ;;
    esac
    on "$1" "${words[@]}" sh job "$4" 2>>contenders.log {gate}>&- &
}
runs_beside() { # HOLDER LATER
    [[ $1.$2 == reader.reader || $2 == kazoo && $1 != *kazoo ]]
}
# Curator compares the random start of such a name with its own number.
is_undefined() { [[ $1 == *kazoo && $2 == curator ]]; } # HOLDER LATER
has_entries() { (($(ctl ls "/$1" 2>/dev/null | wc -l) == $2)); }

for holder in "${kinds[@]}"; do
    exec {gate}>"$holder.gate"
    flock "$gate"
    for later in "${kinds[@]}"; do
        pair=$holder.$later
        ln "$holder.gate" "$pair.1.gate" && ln "$holder.gate" "$pair.2.gate"
        on sherlock mkdir -m 777 "$WORK/sherlock/$pair" && on read-block-1 sync "$WORK/read-block-1"
        contend read-block-1 "$holder" "$pair" "$pair.1"
    done
    for later in "${kinds[@]}"; do
        eventually test -e "$holder.$later.1.in" || fail "$holder gets no free lock: $(<contenders.log)"
        contend sherlock "$later" "$holder.$later" "$holder.$later.2"
    done
    for later in "${kinds[@]}"; do eventually has_entries "$holder.$later" 2; done
    sleep 1 # No event shows that a contender has decided to wait.
    for later in "${kinds[@]}"; do
        if runs_beside "$holder" "$later"; then
            check "$later runs beside $holder, as the manual says" eventually test -e "$holder.$later.2.in"
        elif ! is_undefined "$holder" "$later"; then
            check "$later waits for $holder" test ! -e "$holder.$later.2.in"
        fi
    done
    exec {gate}>&-
    for later in "${kinds[@]}"; do
        check "$later runs after $holder" eventually test -e "$holder.$later.2.in"
        eventually has_entries "$holder.$later" 0
    done
done
check "no contender has complained" test ! -s contenders.log
finish
