#!/bin/bash
# The steps of docs/keys.md keep a secret for one team, also on a host that had full access. What the page calls open is open.
. "$(dirname "$0")/../support/pactctl.common"
cd "$WORK" || exit
umask 022
chmod 755 .
on() { "$PACT_BIN/pactctl" --config-dir "$WORK/$1" "${@:2}"; } # HOST ARGUMENT...
follow() { # HOST TEXT
    local host=$1
    # shellcheck disable=SC2317,SC2329 # The page calls it.
    pactctl() { on "$host" "$@"; }
    eval "$(example keys.md "$2")"
}
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
denied() { grep -iE 'denied|no such|not authenticated|NoAuth' <("$@" 2>&1); }

PORT=7181
"$PACT_BIN/pactctl" keygen admin >/dev/null
start_pactd --key "$WORK/admin/replica.key" --zookeeper 127.0.0.1:2181
echo "$SERVERS" >admin/servers
on admin invite --once | on shop join - >/dev/null
cp -p shop/mount.key old.key
on admin create /plain open >/dev/null
start_mount "$WORK/m" -o "key=$WORK/admin/mount.key"
check "a host that has joined reads everything" on shop get /plain
check "so does a local user" as_nobody cat m/plain

check "the administrator invites the team" follow admin 'mkdir /shop'
check "join names leave for a host that has a key" grep 'run pactctl leave' <(on shop join - <shop.invitation 2>&1)
check "the team's host joins" follow shop 'pactctl leave'
check "and keeps a secret" on shop create /shop/password secret
on admin mkdir /web >/dev/null
on admin invite --once --grant web /web rw | on web join --name web-1 - >/dev/null
check "the team reads the secret" grep -x secret <(on shop get /shop/password)
check "but nothing else" denied on shop get /plain
check "its former key has ended" grep 'key does not match' <(on admin -k old.key get /shop/password 2>&1)
check "another team's host does not read the secret" denied on web get /shop/password
sync m
check "neither does a user of the administrators' host" denied as_nobody cat m/shop/password
if python3 -c 'import kazoo' 2>/dev/null; then
    zk_get() { python3 -c "from kazoo.client import KazooClient; zk = KazooClient(); zk.start(); print(zk.get('$1')[0])"; }
    check "a ZooKeeper client reads an ordinary file" grep open <(zk_get /plain)
    check "but not the secret" denied zk_get /shop/password
else
    leave_out "kazoo is not installed"
fi
stop_mount "$WORK/m"
stop_pactd
finish
