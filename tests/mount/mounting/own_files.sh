#!/bin/bash
# A mount never waits for itself: not for a file of the name service that is a symlink into the mount, and not for an embedded
# replica's data below the mount point. A refusal for lack of a key names the host's key.
# Label: default
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed python3 || skip
cd "$WORK" || exit 1
pactfs=$PACT_BIN/pactfs mnt=$WORK/mnt
mkdir mnt

echo "# the files of the name service"
# This name server, in the test's own network, has the address 127.0.0.1 for every name.
python3 -c '
import socket, struct
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
while True:
    query, asker = server.recvfrom(512)
    end = query.index(0, 12) + 5
    wants_ipv4 = query[end - 4:end - 2] == b"\0\1"
    answer = struct.pack(">HHHIH4B", 0xC00C, 1, 1, 60, 4, 127, 0, 0, 1) if wants_ipv4 else b""
    server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, wants_ipv4, 0, 0) + query[12:end] + answer, asker)' &
name_server=$!
declare -A content=([hosts]='127.0.0.1 localhost' [resolv.conf]='nameserver 127.0.0.1' [nsswitch.conf]='hosts: files dns')
make_local() { rm -f "/etc/$1" && echo "${content[$1]}" >"/etc/$1"; }
start_pactd
for file in "${!content[@]}"; do
    make_local "$file"
    ctl create "/$file" "${content[$file]}" >/dev/null
done
eventually getent hosts replica.test >/dev/null
for file in "${!content[@]}"; do
    ln -sf "$mnt/$file" "/etc/$file"
    for option in wait bg; do
        mount_at "$mnt" "replica.test:${SERVERS##*:}" -o $option
        check "with $option, the mount starts and serves /etc/$file" grep -x "${content[$file]}" "/etc/$file"
        stop_mount "$mnt"
    done
    make_local "$file"
done
ln -sf "$mnt/hosts" /etc/hosts
"$pactfs" -f replica.test:1 "$mnt" -o wait,op_timeout=1s 2>waiting.log &
waiting=$!
eventually grep -q 'the mount at .* waits' waiting.log
kill $waiting
check "SIGTERM ends such a mount while it waits" eventually has_exited $waiting
check "  and leaves no mount" not grep " $mnt " /proc/self/mountinfo
make_local hosts
kill_hard $name_server
stop_pactd

echo "# an embedded replica's data"
ln -s mnt link
for data in "$mnt" "$mnt/.data" mnt/new/data link/data mnt/../beside; do
    exits 2 "the directory must lie outside the mount" "$pactfs" "embedded:$data" "$mnt"
done
exits 2 "the directory must lie outside the mount" "$pactfs" "embedded:$mnt/data" link/
check "a refusal creates nothing" not grep . <(ls -A mnt)
mount_at "$mnt" "embedded:$mnt-data"
check "a name that only begins like the mount point is allowed" mkdir "$mnt/made"
stop_mount "$mnt"

echo "# the host's key"
"$PACT_BIN/pactctl" keygen keys >/dev/null
DATA=$WORK/keyed start_pactd --key "$WORK/keys/replica.key"
exits 1 "a key is needed: mount.key of" "$pactfs" "$SERVERS" "$mnt"
install -D -m 600 keys/mount.key /etc/pactfs/mount.key
exits 1 "a key is needed: add -o key=/etc/pactfs/mount.key" "$pactfs" "$SERVERS" "$mnt"
start_mount "$mnt" -o key=/etc/pactfs/mount.key
check "that option helps" mkdir "$mnt/made"
stop_mount "$mnt"
stop_pactd
finish
