#!/bin/bash
# What scripts could rely on in the first release (55205a6) is still there: options, commands, what they print and how they
# exit, tokens, control files, attributes, JSON fields. Later releases add to this list and take nothing from it.
# Label: default
. "$(dirname "$0")/../support/lib.sh"

a=$WORK/a
KEYS=$WORK
"$PACT_BIN/pactctl" keygen "$WORK" >/dev/null
start_ensemble 3 --log-level info --state-version 18 --silence 300 --snapshot-every 1000
start_mount "$a"

# prints NAME EXPECTED COMMAND...: exits with 0 and prints just that ("*" is anything)
prints() {
    local name=$1 expected=$2 got
    shift 2
    # shellcheck disable=SC2053  # it is a pattern
    if got=$("$@" 2>"$WORK/err") && [[ $got == $expected ]]; then
        pass "$name"
    else
        fail "$name: '${got:0:100}' instead of '$expected': $(head -1 "$WORK/err")"
    fi
}
# exits STATUS COMMAND...
exits() {
    local expected=$1 got=0
    shift
    "$@" >"$WORK/out" 2>&1 </dev/null || got=$?
    check "exit status $expected (is $got): ${*//"$PACT_BIN/"/}" test "$got" = "$expected"
}
# has_keys KEY...: the object on standard input has these keys. "members.KEY" asks for the key in each member.
has_keys() {
    python3 -c 'import json, sys
thing = json.loads(sys.stdin.readline())
for key in sys.argv[1:]:
    for part in thing["members"] if key.startswith("members.") else [thing]:
        part[key.removeprefix("members.")]' "$@"
}
json_has() { # The first argument is pactctl's command, and the others are the keys.
    local words=$1
    shift
    # shellcheck disable=SC2086
    ctl --json $words >"$WORK/json"
    check "--json ${words%% *}: $*" has_keys "$@" <"$WORK/json"
}

echo "# pactctl"
prints "create with a value" /x ctl create /x one
prints "create a directory" /box ctl create -c /box
prints "create -s" /x-0000000000 ctl create -s /x- v
prints "create -t" /ttl ctl create -t 60s /ttl
prints "create -d" /d ctl create -d /d inner
prints "get" one ctl get /x
prints "set" "" ctl set /x two
prints "set --if-version" "" ctl set --if-version 1 /x three
prints "ls" $'box\nd\nttl\nx\nx-0000000000' ctl ls
prints "ls PATH" "" ctl ls /box
prints "ls -R" $'/box\n/d\n/ttl\n/x\n/x-0000000000' ctl ls -R /
prints "stat" $'id *\nkind *file\nmode *\nczxid *0x*\nmzxid *\npzxid *\nctime *\nmtime *\nversion *2\ncversion *\naversion *\nephemeralOwner *\ndataLength *5\nnumChildren *0' ctl stat /x
prints "sync" '0x*' ctl sync
prints "digest" '0x* *' ctl digest
prints "sessions" 'SESSION*HOST*PID*TIMEOUT*OPENED*REQUESTS*EPHEMERALS*LOCKS*' ctl sessions
prints "locks" 'KIND*MODE*STATE*HOST*PID*SINCE*RANGE*ZXID*COMMAND*PATH' ctl locks
prints "status" 'cluster *leader *, epoch *ID*ROLE*ZXID*LAG*ADDRESS*' ctl status
printf 'check --if-version 2 /x\ncheck --absent /t\ncreate /t v\nset /t w\nrm /t\n' >"$WORK/txn"
prints "txn FILE" '5 done at zxid 0x*' ctl txn "$WORK/txn"
prints "txn -" '5 done at zxid 0x*' ctl txn - <"$WORK/txn"
prints "rm --if-version" "" ctl rm --if-version 2 /x
prints "rm -r" "" ctl rm -r /box
prints "options before the command, short" '{"*' "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/mount.key" -j status
prints "the environment's servers" 'd*' env PACTFS_SERVERS="$SERVERS" "$PACT_BIN/pactctl" --key "$WORK/mount.key" ls
json_has status leader epoch members replica cluster zxid digest znodes data_bytes sessions mounts log_bytes snapshot_zxid \
    state_version uptime_ms version notice members.id members.role members.address members.zxid members.lag \
    members.reachable members.state_version_max
json_has ls path kind size version
json_has 'stat /d' id kind mode uid gid czxid mzxid pzxid ctime_ns mtime_ns version cversion aversion ephemeralOwner \
    dataLength numChildren ttl_ms container
json_has 'get /d' data size
json_has 'set /d new' path zxid
json_has sessions id host pid timeout_ms opened_ns requests ephemerals locks
json_has sync zxid
json_has digest zxid digest
echo 'create /made v' >"$WORK/txn"
json_has "txn $WORK/txn" operations zxid created
exits 0 ctl --help
exits 0 ctl --version
exits 1 ctl get /nope
exits 1 ctl set --if-version 9 /d x
exits 2 ctl frobnicate
exits 2 ctl get
exits 2 "$PACT_BIN/pactctl" --frobnicate

echo "# the mount"
cd "$a" || exit
mkdir q && mkdir 'q/{seq}-a' 'q/b-{seq}'
prints "{seq}" $'0000000000-a\nb-0000000001' ls q
check "{ephemeral}" mkdir '{ephemeral}e'
check "{ttl=}, {container}" mkdir '{ttl=30s}t' '{container}c'
mkdir "{owner=$$}o"
check "{owner=}" test -d o
echo data >q/.pact/data && echo '{owner}' >q/.pact/children && echo 'nodes 100 bytes 100000' >q/.pact/quota
prints ".pact/data" data cat q/.pact/data
prints ".pact/children" '{owner}' cat q/.pact/children
prints ".pact/quota" $'bytes 100000\nnodes 100' cat q/.pact/quota
prints ".pact/stat" $'czxid 0x*\nmzxid 0x*\npzxid 0x*\nctime *\nmtime *\nversion *\ncversion *\naversion *\nephemeralOwner 0x0\ndataLength 5\nnumChildren 2\nid *\nsequence 2\ncontainer 0\nttl_ms 0\nsubtree_bytes *\nsubtree_nodes *' cat q/.pact/stat
prints ".pact/session" $'session 0x*\nstate connected\ntimeout_ms *\nremaining_ms *\nop_timeout_ms *\nin_flight *' cat .pact/session
prints ".pact/ensemble" $'server *\nstate connected\nreplica *\nleader *\napplied 0x*\ncluster *\nepoch *' cat .pact/ensemble
prints ".pact/calls" '*' cat .pact/calls
echo v >f
for name in version:1 cversion:0 czxid:[1-9]* mzxid:[1-9]* pzxid:[1-9]* ephemeral_owner:0 lock_zxid:0; do
    prints "user.pact.${name%%:*}" "${name#*:}" getfattr --only-values -n "user.pact.${name%%:*}" f
done
exec 9<f && flock 9
prints ".pact/locks" 'f*flock*exclusive*holds*' cat .pact/locks
exec 9<&-
cd / || exit
start_mount "$WORK/b" -o session_timeout=5s,op_timeout=5s,root=/q,consistency=linearizable,lost=TERM,templates=off,ro,noatime,_netdev
prints "root=" $'0000000000-a\nb-0000000001' ls "$WORK/b"
exits 2 "$PACT_BIN/pactfs" --nonsense
exits 2 "$PACT_BIN/pactd" --nonsense
for program in pactd pactfs pactctl; do
    prints "$program --version" "$program *" "$PACT_BIN/$program" --version
done
stop_mount "$WORK/b"
stop_mount "$a"
stop_ensemble
finish
