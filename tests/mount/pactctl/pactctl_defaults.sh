#!/bin/bash
# pactctl finds the servers and the key in this order: options, the environment, /etc/pactfs, and 127.0.0.1:7181. A
# default key does not prevent a connection to a replica that has no key.
. "$(dirname "$0")/../support/pactctl.common"
bare=$PACT_BIN/pactctl
mkdir /etc/pactfs

echo "# no key is needed"
PORT=7181
start_pactd
gives "nothing given: 127.0.0.1:7181" /here "$bare" create /here
mkdir "$WORK/keys"
"$bare" keygen "$WORK/keys" >/dev/null
cp "$WORK/keys/mount.key" /etc/pactfs/
gives "with a key in /etc/pactfs, too" here "$bare" ls
check "  status, too" grep -q '^leader' <("$bare" status)
exits 1 "the key does not match" "$bare" --key "$WORK/keys/mount.key" ls
exits 1 "the key does not match" env PACTFS_KEY="$WORK/keys/mount.key" "$bare" ls
echo broken >/etc/pactfs/mount.key
gives "nor is a file that is no key" here "$bare" ls
gives "an empty PACTFS_KEY: none" here env PACTFS_KEY= "$bare" ls
cp "$WORK/keys/mount.key" /etc/pactfs/
stop_pactd

echo "# a key is needed"
PORT=7182
rm -rf "$DATA"
start_pactd --key "$WORK/keys/replica.key"
printf '# the cluster\n\n  %s\r\n127.0.0.1:7183, 127.0.0.1:7184\n' "$SERVERS" >/etc/pactfs/servers
gives "servers and key of /etc/pactfs" /there "$bare" create /there
printf '127.0.0.1:7183,\n127.0.0.1:7184, # rack 1, left\n%s# rack 2' "$SERVERS" >/etc/pactfs/servers
gives "a line may end with a comma or a comment" there "$bare" ls
check "  status, too" grep -q '^leader' <("$bare" status)
gives "the environment's servers win" there env PACTFS_SERVERS="$SERVERS" "$bare" ls
exits 1 "no replica can be reached" env PACTFS_SERVERS=127.0.0.1:7185 timeout 30 "$bare" ls
gives "an option wins over both" there env PACTFS_SERVERS=127.0.0.1:7185 "$bare" -s "$SERVERS" ls
exits 2 "/nowhere" env PACTFS_KEY=/nowhere "$bare" ls
gives "an option wins over that, too" there env PACTFS_KEY=/nowhere "$bare" ls --key "$WORK/keys/mount.key"
exits 1 "a key is needed" env PACTFS_KEY= "$bare" ls
chmod 600 /etc/pactfs/mount.key
cp "$bare" "$WORK/pactctl" # The user nobody can run this copy.
chmod 755 "$WORK" "$WORK/pactctl"
exits 1 "a key is needed" setpriv --reuid 65534 --regid 65534 --clear-groups "$WORK/pactctl" ls
"$bare" keygen "$WORK/others" >/dev/null
cp "$WORK/others/mount.key" /etc/pactfs/
exits 1 "the key does not match: /etc/pactfs/mount.key" "$bare" ls
exits 1 "the key does not match: /etc/pactfs/mount.key" "$bare" -s "$SERVERS" status

echo "# a list that is none"
echo '# nobody' >/etc/pactfs/servers
exits 1 "/etc/pactfs/servers names no server" "$bare" ls
printf '# rack 1\n\n127.0.0.1:7182\nover there\n' >/etc/pactfs/servers
refusal="/etc/pactfs/servers:4: not an address (HOST:PORT): 'over there'"
exits 2 "$refusal" "$bare" ls
exits 2 "$refusal" "$bare" -s file:/etc/pactfs/servers ls
exits 2 "$refusal" "$PACT_BIN/pactfs" file:/etc/pactfs/servers "$WORK"
yes 127.0.0.1:7182 | head -100 >/etc/pactfs/servers
exits 2 "/etc/pactfs/servers:17: more than 16 servers" "$bare" ls
yes 127.0.0.1:7182 | head -1000 >/etc/pactfs/servers
exits 1 "/etc/pactfs/servers: the list of servers is too long" "$bare" ls
stop_pactd
finish
