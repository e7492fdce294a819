#!/bin/bash
# Fifos and sockets: they connect programs on one host, and other hosts see their names.
# Label: default reloading delays
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

start_pactd
a=$WORK/a b=$WORK/b
start_mount "$a"
start_mount "$b"
is() { sync "$b" && [[ $(stat -c %F "$1") == "$2" ]]; }
seen() { grep -qx "$1" "$WORK/events"; }
inotifywait -m --format '%e %f' "$b" >"$WORK/events" 2>"$WORK/watches" &
watcher=$!
eventually grep -q established "$WORK/watches" || fail "nothing is watched"
touch "$a/first"
eventually seen 'CREATE first' || fail "nothing is seen"

mkfifo -m 640 "$a/fifo"
(echo through >"$a/fifo") &
check "a fifo connects two programs" test "$(timeout 60 cat "$a/fifo")" == through
check "the other host sees a fifo" is "$b/fifo" fifo
check "with its mode" test "$(stat -c %a "$b/fifo")" == 640
check "and was told" eventually seen 'CREATE fifo'
mv "$a/fifo" "$a/moved"
check "it can be moved" is "$b/moved" fifo
mkfifo "$a/{ephemeral}short"
check "with the lifetime that its name asks for" is "$b/short" fifo
check "but a number would come too late" not mkfifo "$a/{seq}"

cat >"$WORK/talk.py" <<'END'
import socket, sys
server, client = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
server.bind(sys.argv[1])
server.listen()
client.connect(sys.argv[1])
client.sendall(b"through")
print(server.accept()[0].recv(100).decode())
END
cd "$a" || fail "cd"
check "a socket connects two programs" test "$(/usr/bin/python3 "$WORK/talk.py" socket)" == through
check "the other host sees a socket" is "$b/socket" socket
check "on which nobody listens there" grep -q refused <(/usr/bin/python3 -c "
import socket; socket.socket(socket.AF_UNIX).connect('$b/socket')" 2>&1)

# The kernel does not repeat bind(2) after ESTALE.
binds_after() { # PATH COMMAND...
    /usr/bin/python3 -c 'import socket, subprocess, sys
subprocess.run(sys.argv[2:], check=True)
socket.socket(socket.AF_UNIX).bind(sys.argv[1])' "$@"
}
mkdir "$b/old"
check "a socket is bound just after another host has moved its directory" \
    binds_after new/first sh -c 'mv "$0/old" "$0/new" && sync .' "$b"
check "and just after a reload" binds_after new/second "$PACT_BIN/pactfs" --reload "$a"

if needs resent_calls; then
    kill_hard "$(worker_of "$(mount_pid "$a")")"
    check "both are there after the mount's worker was killed" eval 'is "$a/socket" socket && is "$a/moved" fifo'
fi
check "what makes them so cannot be set" not setfattr -n user.pactfs.special -v fifo "$a/first"
check "removed elsewhere" rm "$b/socket" "$b/moved"
sync "$a"
check "they are gone" not ls "$a/socket" "$a/moved"
check "devices are refused" grep -q 'not permitted' <(mknod "$a/device" c 1 3 2>&1)

cd / && kill "$watcher"
stop_mount "$a"
check "what was ephemeral went with its mount" eventually not test -e "$b/short"
stop_mount "$b"
stop_pactd
finish
