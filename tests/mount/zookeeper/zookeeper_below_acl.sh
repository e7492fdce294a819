#!/bin/bash
# A client reads a znode without an ACL, and gets its events, only if the nearest ACL above lets the client read.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

refused='error -102'
port=$(free_ports 1)
start_pactd --zookeeper "$port"
for name in app anybody; do
    begin $name
    is "$name connects" new $name connect "$port"
done
zk app auth digest app:secret >/dev/null
for path in /app /app/public; do is "a directory is created" $path app create $path; done
is "the upper one is closed" 'done' app restrict /app auth ''
for name in app anybody; do is "$name watches all" 0 $name watch / 1; done

umask 022
ctl mkdir /app/sub
for path in /app/file /app/sub/file /app/public/file /file; do ctl create $path text >/dev/null; done
(umask 077 && ctl create /app/key text >/dev/null)
is "events name only readable znodes" 'created /app/public/file, created /file' anybody events_so_far
for path in /app/file /app/sub/file; do
    is "the owner reads $path" text app get $path
    for call in get exists; do is "$call of $path by others" "$refused" anybody $call $path; done
done
is "others cannot list a directory" "$refused" anybody ls /app/sub
is "the mode still applies" "$refused" app get /app/key
is "only the nearest ACL counts" text anybody get /app/public/file
is "the root is closed" 'done' app restrict / auth ''
is "the root's ACL does not count" text anybody get /file

zk app events_so_far >/dev/null
printf 'rm %s\n' /app/sub/file /app/sub | ctl txn - >/dev/null || fail "the transaction fails"
is "the owner hears of a file that goes with its directory" 'deleted /app/sub/file, deleted /app/sub' app events_so_far
is "others do not" none anybody events_so_far

is "the directory is opened" 'done' app restrict /app world anyone
is "that opens the file" text anybody get /app/file
finish
