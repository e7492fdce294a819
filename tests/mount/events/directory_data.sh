#!/bin/bash
# New data of a ZooKeeper client's znode with children raises IN_ATTRIB. Watchers that answer each event by writing such data
# come to rest.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
/usr/bin/python3 -c 'import kazoo' 2>/dev/null || skip "the package python3-kazoo is not installed"
a=$WORK/a b=$WORK/b zookeeper=127.0.0.1:$(free_ports 1)
client() { /usr/bin/python3 -c "from kazoo.client import KazooClient; zk = KazooClient('$zookeeper'); zk.start(60); $1; zk.stop()"; }
watch_topics() { # MOUNT
    inotifywait -m -r -e modify,attrib,close_write,create --format '%e %f' "$1/topics" >"$1.events" 2>"$1.watching" &
    watchers+=($!)
    eventually grep -q established "$1.watching"
}
# A directory's events keep their order, so a later name shows that all earlier events have come.
has_events() { # MOUNT COUNT NAME
    local mark=mark-$((++marks))
    ctl create "/topics/$mark" x >/dev/null && eventually grep -q "CREATE $mark$" "$1.events" || return
    cat "$1.events"
    [[ $(grep -c "^ATTRIB,ISDIR $3$" "$1.events") == "$2" ]]
}
marks=0 watchers=()

start_pactd --zookeeper "$zookeeper"
start_mount "$a"
start_mount "$b"
client "[zk.ensure_path(f'/topics/{name}/partitions') for name in ('orders', 'summary')]"
mkdir "$a/topics/plain"
sync "$a" "$b"
watch_topics "$a"
watch_topics "$b"

client "zk.set('/topics/orders', b'2,3')"
check "a client's write raises IN_ATTRIB" has_events "$a" 1 orders
check "  and the data is there" test "$(<"$a/topics/orders/.pact/data")" == 2,3
ctl set /topics/orders 3,4
check "so does a write by pactctl" has_events "$a" 2 orders
ctl set /topics/plain text
check "a directory that mkdir has made raises none" has_events "$a" 0 plain

echo 1 >"$a/topics/summary/.pact/data"
check "another host sees a mount's write" has_events "$b" 1 summary
echo 2 >"$b/topics/summary/.pact/data"
check "the answer raises nothing on the first host" has_events "$a" 0 summary
ctl set /topics/orders 4,5
check "that host still follows other znodes" has_events "$a" 3 orders
kill "${watchers[@]}"
finish
