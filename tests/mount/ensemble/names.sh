#!/bin/bash
# Members and servers by name, where names are for others to answer: a name server that says nothing holds up neither
# mounts nor replicas, a host that comes back at another address is found there, and a name without one is as good as
# a host that is down. All of it in a network of its own, with its own /etc/hosts.
# shellcheck disable=SC2016  # what is given to `eval` expands there
[[ ${NAMES_INSIDE:-} ]] || NAMES_INSIDE=1 exec unshare --mount --propagation private --net bash "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

# publish I...: /etc/hosts has these replicas from now on. One write of one size: nobody reads half of it.
names=('' one two three) at=('' 127.1.0.1 127.1.0.2 127.1.0.3)
publish() {
    local i lines=''
    for i; do lines+="${at[i]} ${names[i]}"$'\n'; done
    printf '%-200s\n' "$lines" 1<>"$WORK/hosts"
}
session() { sed -n 's/^session //p' "$1/.pact/session"; }
writes() { echo x >"$1/file"; }

ip link set lo up
nft 'add table ip silent; add chain ip silent in { type filter hook input priority 0; }; add rule ip silent in udp dport 53 drop'
publish 1 2 3
echo 'hosts: files dns' >"$WORK/nsswitch.conf"
echo 'nameserver 127.0.0.53' >"$WORK/resolv.conf"
for file in hosts nsswitch.conf resolv.conf; do
    mount --bind "$WORK/$file" "/etc/$file" || fail "no /etc/$file of its own"
done

KEYS=$WORK/keys base=$(free_ports 6)
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null || fail "keygen"
for i in 1 2 3; do
    CLIENT_PORTS[i]=$((base + 2 * i - 1))
    ENSEMBLE+=${ENSEMBLE:+,}$i=${names[i]}:$((base + 2 * i - 2)):${CLIENT_PORTS[i]}
    SERVERS+=${SERVERS:+,}${names[i]}:${CLIENT_PORTS[i]}
done
for i in 1 2 3; do start_replica $i; done
eventually leader || fail "nobody leads"

echo "# a name server that does not answer"
mnt=$WORK/mnt only=$WORK/only
start_mount "$mnt"
r=$(replica_of "$mnt")
mount_at "$only" "${names[r]}:${CLIENT_PORTS[r]}"
before=$(session "$mnt")
publish
kill_replica "$r"
check "the mount goes on with another replica" eventually eval 'writes "$mnt" && ! attached_to $r "$mnt"'
check "in the same session" test "$(session "$mnt")" == "$before"
if needs resent_calls; then
    kill -9 "$(worker_of "$(mount_pid "$mnt")")"
    check "so does its next worker" eventually writes "$mnt"
    check "in the same session, too" test "$(session "$mnt")" == "$before"
fi

echo "# a host that comes back elsewhere"
at[r]=127.2.0.1
publish 1 2 3
start_replica "$r"
check "the others find it" eventually all_follow
check "and so does a mount that knows no other" eventually writes "$only"

echo "# a name that nobody knows"
echo 'options timeout:1 attempts:1' >>"$WORK/resolv.conf"
f=$((r % 3 + 1))
publish $f $((f % 3 + 1))
kill_replica "$r"
stop_replica $f
start_replica $f
check "a replica starts, and is one of two" eventually eval 'all_follow && writes "$mnt"'
stop_mount "$mnt"
start_mount "$mnt"
check "a mount starts" writes "$mnt"
check "which says whom it does not find" grep -q "no such host: '${names[r]}:" "$mnt.log"
check "but not if it finds nobody" eval '! "$PACT_BIN/pactfs" "${names[r]}:1" "$WORK" 2>"$WORK/said.2" && grep -q "no such host" "$WORK/said.2"'

echo "# a start from the cache while the name server does not answer"
cached=$WORK/cached options=keep=/file,cache=$WORK/copy
start_mount "$cached" -o "$options"
stop_mount "$cached"
echo 'options timeout:30 attempts:5' >>"$WORK/resolv.conf" # A lookup now takes longer than the test waits for a start.
publish
start_mount "$cached" -o "$options"
check "the mount serves its copy" grep -q x "$cached/file"
check "and names the cause" grep -q "the name server has not answered yet" "$cached.log"
stop_mount "$cached"

umount -l "$only"
finish
