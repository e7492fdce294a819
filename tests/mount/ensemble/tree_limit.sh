#!/bin/bash
# A tree at its memory limit: mounts, pactctl, imports and ZooKeeper's clients get a clear error, while reads,
# deletions, locks and sessions go on. The limit outlives a restart and a backup.
# Label: default
# shellcheck disable=SC2016,SC2317  # what is given to `eval` expands there; functions are called by check
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
mnt=$WORK/mnt other=$WORK/other KEYS=$WORK/keys

tree() { ctl --json limits | python3 -c 'import json, sys; print(json.load(sys.stdin)["tree"][sys.argv[1]])' "$1"; }
metric() { curl -sS -m 20 "http://127.0.0.1:$http/metrics" | awk -v name="pactfs_$1" '$1 == name { print $2 }'; }
logged() { grep -q "$1" "$WORK/pactd.log"; }
no_space() { local said && ! said=$(eval "$1" 2>&1) && echo "$said" && [[ $said == *'No space left on device'* ]]; }
available() { test "$(df -B1 --output=avail "$other" | tail -1)" "$@"; } # COMPARISON BYTES
team() { "$PACT_BIN/pactctl" -s "$SERVERS" --key "$WORK/team.key" "$@"; }
start() { start_pactd --key "$KEYS/replica.key" --http "$http" --zookeeper "$zookeeper" "$@"; }

"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
http=$(free_ports 1) zookeeper=$(free_ports 1)
start
start_mount "$mnt"
start_mount "$other"
mkdir -m 777 "$mnt"/{team,locks}
echo old >"$mnt/config"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null

echo "# the command"
check "there is a default" test "$(tree source) $(tree limit)" == "default $(metric tree_room_bytes)"
for word in tree tree= tree=0 tree=-1 tree=1X tree=99999999999G size=1M; do
    check "$word is refused" ctl_refuses 'give' 2 limits "$word"
done
check "a granted key sees the limit" eval 'team limits | grep "^tree .* used of .*the default"'
check "and cannot set it" eval '[[ $(team limits tree=1G 2>&1) == *"needs a key with full access" ]]'
check "more than the memory is set with a warning" ctl_refuses 'may exhaust the memory' 0 limits tree=100000G
check "a limit is set" eval 'ctl limits tree=2M | grep "of 2.0 MiB (0 %), as set"'

echo "# the tree fills up"
head -c 1000000 /dev/urandom >"$mnt/team/1"
check "at a half there is no warning" eval '[[ $(metric tree_nearly_full) == 0 ]] && ! logged "80 %"'
head -c 800000 /dev/urandom >"$mnt/team/2"
check "at 80 % the log warns" logged 'warn the tree has reached 80 % of its memory limit'
check "and so do the metrics" test "$(metric tree_nearly_full) $(metric tree_bytes)" == "1 $(tree used)"
check "df on another host shows what is left" eventually available -lt 300000
check "a shell sees write(2) fail" no_space 'printf "%400000s" x >"$mnt/team/3"'
mkdir "$WORK/files" && head -c 400000 /dev/urandom >"$WORK/files/large" && tar -C "$WORK/files" -cf "$WORK/files.tar" .
check "an import says why it fails" ctl_refuses 'limit' 1 import "$WORK/files.tar" /locks

echo "# past the limit"
check "a limit below the use is set with a warning" ctl_refuses 'cannot grow' 0 limits tree=1M
check "another host knows" eventually available -eq 0
for command in 'touch new' 'mkdir new' 'ln config new' 'ln -s config new' 'setfattr -n user.a -v b config' \
    'printf "%100s" x >>config' 'truncate -s 1M config' 'mv config a-name-that-needs-more-memory'; do
    check "ENOSPC: $command" no_space "cd '$other' && $command"
done
check "pactctl says why" ctl_refuses 'the tree is at its memory limit' 1 create /new value
check "the log says so too" logged 'is refused: the tree is at its memory limit'
check "and the mount's log" grep -q 'the tree is at its memory limit' "$other.log"
check "the metrics count the refusals" test "$(metric tree_full_total)" -gt 0
check "a file can be read and overwritten" eval '[[ $(<"$mnt/config") == old ]] && printf new >"$mnt/config"'
check "flock works on an old file and on a new one" flock "$mnt/config" flock "$mnt/locks/new" true
check "so does a lock by mkdir" mkdir "$mnt/locks/{ephemeral}lock-{seq}"
check "and pactctl lock" ctl lock /locks/below/new true
check "and pactctl elect" ctl elect /locks/election true
begin a
is "a ZooKeeper client gets a session" new a connect "$zookeeper"
is "its write is refused" "error -125" a create /locks/persistent value
# The number counts the four children that were created in /locks before.
is "it can lock" /locks/lock-0000000004 a create /locks/lock- '' ephemeral_sequential
is "and read" new a get /config

echo "# a backup and a restart"
ctl backup "$WORK/backup" >/dev/null
kill_hard "$PACTD_PID"
start
check "the limit is still there" eventually ctl_refuses 'at its memory limit' 1 create /new value
check "deletions make room" rm "$mnt"/team/[12]
check "for another host too" eval 'eventually available -gt 500000 && head -c 500000 /dev/zero >"$other/config"'
check "the log withdraws its warning" logged 'well below its memory limit again'
check "the default can be had back" eval 'ctl limits tree=default | grep "the default$"'
stop_mount "$mnt"
stop_mount "$other"
stop_pactd
DATA=$WORK/restored start --restore "$WORK/backup"
eventually ctl health || fail "the restored ensemble does not serve"
check "a restored ensemble has the limit of the backup" test "$(tree source) $(tree limit)" == "set 1048576"
check "and the tree that exceeds it" test "$(ctl get /team/1 | wc -c)" == 1000000
finish
