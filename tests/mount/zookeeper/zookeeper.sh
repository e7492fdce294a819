#!/bin/bash
# ZooKeeper clients and mounts share one tree. Each side can read the other's changes, and gets their events.
# Label: default fast essential sample
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
mnt=$WORK/mnt

# A mount hears of what a client has done a moment later than the client.
holds() { [[ $(<"$1") == "$2" ]]; } # FILE TEXT
# shellcheck disable=SC2317  # called by check
one_client() { [[ $(ctl sessions | grep -c 'zk 127.0.0.1:') == 1 ]]; }

# --- one replica ---

zookeeper=$(free_ports 1)
start_pactd --zookeeper "$zookeeper"
start_mount "$mnt"
begin a
begin b

echo "# what a mount writes"
is "a client connects" new a connect "$zookeeper"
mkdir "$mnt/app"
printf one >"$mnt/app/config"
is "sync" / a sync
is "a file is a znode with its data" one a get /app/config watch
is "a directory has children" config a ls /app watch
is "the root has what ZooKeeper has there" "app zookeeper" a ls /
is "a replica alone lists no servers" "" a get /zookeeper/config
is "what is not there" "error -101" a get /app/no
is "it can be waited for" "error -101" a exists /app/no watch
printf two >"$mnt/app/config"
is "the change is told" "changed /app/config" a event
is "and read" two a get /app/config
: >"$mnt/app/no"
is "a file that appears" "created /app/no" a event
is "is a new child" "children /app" a event
is "a watch is told once" none a events_so_far
is "a ping" pong a ping
check "an ensemble is not copied into itself without end" \
    ctl_refuses 'belongs to the ensemble' 1 import "127.0.0.1:$zookeeper" /copy
ctl rm -r /copy

echo "# what a client writes"
is "in a mount's directory" "error -102" a create /app/services
chmod o+w "$mnt/app"
is "a znode without data" /app/services a create /app/services
check "is a directory" eventually test -d "$mnt/app/services"
check "its ACL is an attribute" \
    test "$(getfattr --absolute-names --only-values -n user.pact.acl "$mnt/app/services")" == world:anyone:cdrwa
is "one with data" /app/mode a create /app/mode fast
check "is a file" eventually holds "$mnt/app/mode" fast
is "its second version" 1 a set /app/mode slow 0
check "is there for the mount" eventually holds "$mnt/app/mode" slow
is "a version that is not the expected one" "error -103" a set /app/mode fast 0
is "a file gets a child" /app/mode/detail a create /app/mode/detail x
check "and is a directory from then on" eventually test -f "$mnt/app/mode/detail"
check "with its data" eventually holds "$mnt/app/mode/.pact/data" slow
is "a client reads it as before" slow a get /app/mode
is "one that has children stays" "error -111" a delete /app/mode
is "a name that is taken" "error -110" a create /app/mode
mkdir "$mnt/app/queue"
chmod o+w "$mnt/app/queue"
is "a sequence" /app/queue/n-0000000000 a create /app/queue/n- '' sequential
mkdir "$mnt/app/queue/n-{seq}"
check "has one counter for both sides" test -d "$mnt/app/queue/n-0000000001"
mkdir -m 700 "$mnt/app/secret"
is "what a mount keeps to itself" "error -102" a ls /app/secret
inotifywait -t 60 -e modify "$mnt/app/config" >/dev/null 2>"$WORK/watching" &
watcher=$!
eventually grep -q 'Watches established' "$WORK/watching"
is "a change by a client" "error -102" a set /app/config four
chmod o+w "$mnt/app/config"
is "is for those who may" 3 a set /app/config four
check "and inotify tells it" wait "$watcher"

echo "# a file in another's place"
# Both files have the same version. A client that has read the old file compares versions, as Curator's cache does.
printf before >"$mnt/app/saved"
printf after >"$mnt/app/draft"
is "sync" / a sync
is "what a client has read" before a get /app/saved watch
version=$(zk a stat /app/saved version)
is "is as old as the draft" "$version" a stat /app/draft version
mv "$mnt/app/draft" "$mnt/app/saved"
is "its end is a change" "changed /app/saved" a event
is "to a higher version" $((version + 1)) a stat /app/saved version
chmod 666 "$mnt/app/saved"
is "sync" / a sync
is "which the client must know to write" "error -103" a set /app/saved lost "$version"
check "mounts show it" test "$(getfattr --absolute-names --only-values -n user.pact.version "$mnt/app/saved")" == $((version + 1))
# shellcheck disable=SC2317  # called by check
cons_tells_zxid() { # cons shows the zxid of the client's last reply. An entry of the mount may come in between.
    zk a set /app/saved again >/dev/null
    printf -v seen ',lzxid=0x%x,' "$(zk a stat /app/saved mzxid)"
    (exec 3<>"/dev/tcp/127.0.0.1/$zookeeper" && printf cons >&3 && timeout 10 grep -q -- "$seen" <&3)
}
check "monitoring is told how much the client has seen" eventually cons_tells_zxid

head -c 1000000 /dev/zero >"$mnt/app/large"
is "more than fits into any buffer, asked for at once" 50000000 a read_ahead /app/large 50

echo "# a quota"
is "a znode" /app/small a create /app/small
limits=/zookeeper/quota/app/small/zookeeper_limits
is "gets limits as ZooKeeper's shell sets them" $limits a create $limits 'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2'
is "one child" /app/small/a a create /app/small/a
is "is all it may have" "error -125" a create /app/small/b
check "mounts show it" eventually grep -q 1 "$mnt/app/small/.pact/quota"
is "what is used" count=2,bytes=0 a get /zookeeper/quota/app/small/zookeeper_stats
is "a quota is listed as ZooKeeper lists it" "zookeeper_limits zookeeper_stats" a ls /zookeeper/quota/app/small
printf 'nodes 5\n' >"$mnt/app/small/.pact/quota"
both='count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=6'
is "a mount's quota is the client's" $both a get $limits
is "no second one can be made" "error -110" a create $limits $both
is "a soft limit beside it" 1 a set $limits 'count=2,bytes=-1=;byteHardLimit=-1;countHardLimit=6'
is "lets clients go on" /app/small/c a create /app/small/c
check "and is told in the log" eventually grep -q 'quota exceeded: /app/small has 3 znodes, and its soft limit is 2' "$WORK/pactd.log"
is "without the limits" "done" a delete $limits
check "there is no quota" eventually grep -qx 'nodes 0' "$mnt/app/small/.pact/quota"
is "nor limits" "error -101" a get $limits
is "a file" /app/single a create /app/single data
is "can have a quota" /zookeeper/quota/app/single/zookeeper_limits \
    a create /zookeeper/quota/app/single/zookeeper_limits 'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2'
is "and its data" data a get /app/single

echo "# names"
mkdir "$mnt/names"
printf odd >"$mnt/names/"$'50%\xff'
printf plain >"$mnt/names/50%25"
is "one that is no text is shown so that clients can stand it" "50%25 50%25%FF" a ls /names
is "and found by that" odd a get /names/50%25%FF
is "others are as they are" plain a get /names/50%25

echo "# the session"
is "another client" new b connect "$zookeeper"
is "has an ephemeral" /app/services/b b create /app/services/b '' ephemeral
check "which the mount shows" eventually test -e "$mnt/app/services/b"
is "goes on over another connection" again b connect "$zookeeper"
is "with what it has" b a ls /app/services watch
chmod 666 "$mnt/app/config"
printf five >"$mnt/app/config"
is "what was missed meanwhile" "done" b watch_again data /app/config
is "is told" "changed /app/config" b event
is "an end" closed b close
is "takes the ephemeral along" "children /app/services" a event
check "for the mount, too" eventually test ! -e "$mnt/app/services/b"
check "pactctl shows the client that is left" one_client
is "its end" closed a close
stop_mount "$mnt"
stop_pactd

echo "# embedded"
DATA=$WORK/embedded
start_embedded "$mnt" -o "zookeeper=$zookeeper"
printf hello >"$mnt/greeting"
begin e
is "one command is a ZooKeeper" new e connect "$zookeeper"
is "which a mount comes with" hello e get /greeting
is "its end" closed e close
stop_mount "$mnt"

# --- three replicas ---

# zookeeper_of I: each replica has a port of its own
base=$(free_ports 3)
zookeeper_of() { echo $((base + $1 - 1)); }
start_on() { start_replica "$1" --zookeeper "$(zookeeper_of "$1")"; }

echo "# the leader dies"
start_ensemble 3
for i in 1 2 3; do
    stop_replica $i
    start_on $i
done
leader=$(leader) || fail "nobody leads"
eventually all_follow
other=$((leader % 3 + 1))
begin c
begin d
is "a client of a follower" new c connect "$(zookeeper_of $other)"
is "and one of the leader" new d connect "$(zookeeper_of "$leader")"
is "who has an ephemeral" /mine d create /mine '' ephemeral
is "a write through the follower" /value c create /value 0
for i in {1..20}; do
    [[ $(zk c set /value "$i") == "$i" ]] || fail "write $i is not done once"
done
pass "20 more, each done once"
# shellcheck disable=SC2086  # one word each
is "the list of servers has two ports of each" "$(printf 'server.%s:participant\\n' ${ENSEMBLE//,/ })version=0" c get /zookeeper/config
kill_replica "$leader"
is "an election is a slow write for a follower's client" 21 c set /value 21
is "which is still connected" 21 c get /value watch
is "the dead leader's client goes on elsewhere" again d connect "$(zookeeper_of $((other % 3 + 1)))"
is "with its ephemeral" yes d exists /mine
is "and its writes are heard" 22 d set /value 22
is "by the others" "changed /value" c event
start_on "$leader"
check "and all are together again" eventually all_follow
stop_ensemble
finish
