#!/bin/bash
# pactctl log: the changes and their authors, the choice of paths and times, JSON, the way to .pact/at, changes of principals,
# members and limits, and --follow through the loss of a replica. rights/log_rights.sh tests what a granted key may see.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"
# shellcheck source=tests/mount/support/log.common
. "$(dirname "$0")/../support/log.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

KEYS=$WORK/keys port=$(free_ports 1) host=$(hostname)
chmod 755 "$WORK"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 --zookeeper "$port" --history 1h
start_mount "$mnt"
last_line_is() { ctl log "$1" | tail -n 1 | tee /dev/stderr | grep -qE "^[^ ]+ [^ ]+ $2\$"; } # PATH PATTERN
# last_change PATH EXPRESSION: evaluates Python, with the last change of the path as `c`
last_change() { ctl -j log "$1" | tail -n 1 | python3 -c "import json, sys; c = json.load(sys.stdin); print($2)"; }

echo "# events and paths"
mkdir -p "$mnt/app/sub"
echo first >"$mnt/app/config"
echo second >"$mnt/app/config"
chmod 666 "$mnt/app/config"
echo x >"$mnt/app/sub/deep"
ln "$mnt/app/sub/deep" "$mnt/app/link"
echo y >"$mnt/app/sub/deep"
mv "$mnt/app/sub" "$mnt/app/moved"
rm "$mnt/app/link"
mkdir "$mnt/app" 2>/dev/null # A refused request is no change.
flock "$mnt/app/config" true
lists "a subtree has each change once, with the newest last" ctl log -r /app <<'END_OF_LIST'
created /app
created /app/sub
created /app/config
changed /app/config
attributes /app/config
created /app/sub/deep
linked /app/link -> /app/sub/deep
changed /app/sub/deep
renamed /app/sub -> /app/moved
deleted /app/link
END_OF_LIST
lists "a file has only its own changes" ctl log /app/config <<'END_OF_LIST'
created /app/config
changed /app/config
attributes /app/config
END_OF_LIST
check "without -r, a directory has no changes of grandchildren" not grep 'created /app/sub/deep' <(ctl log /app)
lists "a deleted hard link has the write through its other name" ctl log /app/link <<'END_OF_LIST'
linked /app/link -> /app/sub/deep
changed /app/link
deleted /app/link
END_OF_LIST
lists "a path has the rename of a directory above it" ctl log /app/moved/deep <<<'renamed /app/sub -> /app/moved'
lists "a path that never existed has only a warning" ctl log /never <<<'/never does not exist, and no change of it was found'
ctl create $'/a b\nhost=c' x >/dev/null
lists "a name cannot pose as a field or a line" ctl log $'/a b\nhost=c' <<<'created /a\040b\012host=c'

echo "# authors"
setpriv --reuid 1234 --regid 1234 --clear-groups tee "$mnt/app/config" <<<third >/dev/null &
writer=$!
wait $writer
check "a write through a mount names the process" \
    last_line_is /app/config "changed /app/config principal=mount host=$host uid=1234 pid=$writer command=tee"
check "JSON has the same fields" test "$(last_change /app/config \
    '*(c[k] for k in "event path kind principal host uid pid command".split())')" = \
    "changed /app/config file mount $host 1234 $writer tee"
zxid=$(last_change /app/config 'c["zxid"]')
check "the zxid leads to the new content" test "$(<"$mnt/app/.pact/at/$zxid/config")" = third
check "the zxid before leads to the old content" test "$(<"$mnt/app/.pact/at/$((zxid - 1))/config")" = second
check "the zxid of a line leads there too" \
    test "$(<"$mnt/app/.pact/at/$(ctl log /app/config | tail -n 1 | cut -d ' ' -f 2)/config")" = third
ctl set /app/config fourth
check "pactctl names itself" last_line_is /app/config "changed /app/config principal=mount host=$host uid=0 pid=[0-9]+ command=pactctl"
ctl create -t 100ms /app/brief x >/dev/null
check "the end of a lifetime has a cause" eventually last_line_is /app/brief 'deleted /app/brief cause=ttl'

mkdir -m 777 "$mnt/zk"
begin client
is "a ZooKeeper client connects" new client connect "$port"
zk client create /zk/anonymous x >/dev/null
check "a ZooKeeper client is named by its address" last_line_is /zk/anonymous 'created /zk/anonymous address=127.0.0.1'
zk client auth digest bob:secret >/dev/null
zk client create /zk/member x ephemeral >/dev/null
check "its ids are shown without their secrets" last_line_is /zk/member 'created /zk/member address=127.0.0.1 ids=digest:bob(:x)?'
check "JSON has the address and the ids" test "$(last_change /zk/member 'c["address"], len(c["ids"])')" = '127.0.0.1 1'
zk client close >/dev/null
check "the end of its session is a cause" last_line_is /zk/member 'deleted /zk/member address=127.0.0.1 .*cause=session-closed'

echo "# times"
before=$(newest_zxid) seconds=$(date +%s.%N)
pause 20 # The replicas date their entries to the millisecond.
ctl set /app/config fifth
for when in "$before" "@$seconds" "$(date -u -d "@$seconds" +%FT%T.%NZ)" "$(TZ=EAST-5:30 date -d "@$seconds" '+%F %T.%N %:z')"; do
    lists "--since $when" ctl log --since "$when" /app/config <<<'changed /app/config'
    check "export --at $when" test "$(ctl export --at "$when" /app - | tar -xO ./config)" = fourth
    check ".pact/at/$when" test "$(<"$mnt/app/.pact/at/$when/config")" = fourth
done
TZ=WEST+8 lists "a time without a zone is local" ctl log --since "$(TZ=WEST+8 date -d "@$seconds" +%FT%T.%N)" /app/config \
    <<<'changed /app/config'
check "an age needs no minus sign" diff <(ctl log /app/config) <(ctl log --since 1h /app/config)
check "a time in the future is refused" ctl_refuses 'is in the future' 1 log --since 2999-01-01
check "a zxid in the future is refused" ctl_refuses 'is in the future' 1 log --since 0xffff00000000
for when in 2024 20240229 1709164800 1709164800.5; do
    check "the number $when is neither a zxid nor an age" ctl_refuses 'not a zxid or a time' 2 log --since "$when"
done
check "nor do milliseconds export the present" ctl_refuses 'is in the future' 1 export --at 1709164800000 /app "$WORK/x.tar"
check "a day that does not exist is refused" ctl_refuses 'not a zxid or a time' 2 log --since 2024-02-30
check "two paths are refused" ctl_refuses 'log takes' 2 log /a /b

echo "# principals, limits and members"
before=$(newest_zxid)
ctl grant --key-out "$WORK/web.key" --as 12:34 web /app rw >/dev/null
ctl rekey --key-out "$WORK/next.key" web >/dev/null
ctl rekey --end-old web >/dev/null
ctl revoke web /app >/dev/null
ctl limits tree=64M >/dev/null
lists "the whole list has the changes of principals and limits" ctl log --since "$before" <<'END_OF_LIST'
granted web /app rw as 12:34
rekeyed web new key
rekeyed web old key ended
revoked web /app
limits tree=64.0 MiB
END_OF_LIST
lists "a path has the grants that reach it" ctl log --since "$before" /app/config <<'END_OF_LIST'
granted web /app rw as 12:34
revoked web /app
END_OF_LIST
lists "another path has none of them" ctl log --since "$before" /zk </dev/null
add 2
add 3
check "a new member is listed with its author" grep -E " members add 3=$PLACE principal=mount .* command=pactctl$" <(ctl log)
check "the resulting list is shown" grep -E " members now 1=[^,]*,2=[^,]*,3=$PLACE cause=replicas$" <(ctl log)
on_replica() { SERVERS=127.0.0.1:${CLIENT_PORTS[$1]} ctl "${@:2}"; }
ctl set /app/config sixth
same_end() { [[ $(on_replica 1 log /app/config | tail -n 1) == "$(on_replica 3 log /app/config | tail -n 1)" ]]; }
check "a new member names the same author" eventually same_end

echo "# --follow"
ctl mkdir /queue
before=$(newest_zxid) # Within the next command, the background job would ask for the zxid while the changes begin.
"$PACT_BIN/pactctl" -s "$SERVERS" -k "$KEYS/mount.key" log --follow --since "$before" /queue >"$WORK/followed" 2>"$WORK/follow.log" &
follower=$!
# Each replica is lost in turn, so the command loses its own at least once.
for i in 1 2 3; do
    ctl create "/queue/before-$i" x >/dev/null
    eventually grep -q "before-$i" "$WORK/followed" || fail "--follow does not print a new change"
    stop_replica $i
    eventually ctl mkdir -p "/queue/without-$i"
    start_replica $i --history 1h
    eventually all_follow
done
eventually grep -q without-3 "$WORK/followed"
kill $follower
check "--follow ends with status 0 at a signal" wait $follower
lists "--follow has printed each change once" cat "$WORK/followed" < <(printf 'created /queue/%s\n' {before,without}-1 {before,without}-2 {before,without}-3)
check "the authors outlast a restart of every replica" grep -q "uid=1234 pid=$writer command=tee" <(on_replica 1 log /app/config)

echo "# a long list"
deep=$(printf '/%0250d' {1..15}) # 2,500 such paths exceed LIMIT_AUDIT_PAGE_BYTES.
ctl mkdir -p "$deep"
before=$(newest_zxid)
for batch in {0..9}; do seq -f "create $deep/$batch%03g x" 0 249 | ctl txn - >/dev/null; done
check "a list of two pages is complete" cmp <(ctl log --since "$before" | cut -d ' ' -f 4) <(printf "$deep/%s\n" {0..9}{000..249})
stop_mount "$mnt"
stop_ensemble
finish
