#!/bin/bash
# A ZooKeeper client that reconnects gets the events that it has missed, and no others.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

# missed WHAT EVENTS KIND PATH COMMAND...: the watcher is away while the command runs, and then restores one watch
missed() {
    zk watcher sync >/dev/null
    zk watcher drop >/dev/null
    "${@:5}" >/dev/null || fail "$1: the command fails"
    zk watcher connect "$port" >/dev/null
    zk watcher watch_again "$3" "$4" >/dev/null
    is "$1" "$2" watcher events_so_far
}

# shellcheck disable=SC2317  # These functions are called by `missed`.
{
    change_ancestors() {
        zk writer set /app changed
        zk writer restrict /app world anyone
        zk writer create /sibling '' sequential
    }
    exchange() { mv "$mnt/app" "$mnt/old" && mv "$mnt/next" "$mnt/app" && zk writer set /app changed; }
    restart_after() {
        "$@"
        stop_pactd
        start_pactd --zookeeper "$port"
        zk writer connect "$port"
    }
}

port=$(free_ports 1) mnt=$WORK/mnt
start_pactd --zookeeper "$port"
start_mount "$mnt"
for name in watcher writer; do
    begin $name
    is "the $name connects" new $name connect "$port"
done
for path in /next /next/conf /next/conf/a /app /app/conf /app/conf/a; do
    is "a znode is created" $path writer create $path
done

missed "the configuration is not reported as deleted" none data /zookeeper/config true
missed "the children of /zookeeper are unchanged" none child /zookeeper true
missed "the root of the quotas exists" none child /zookeeper/quota true
missed "a missing znode below /zookeeper is deleted" "deleted /zookeeper/none" data /zookeeper/none true
missed "a changed ancestor fires no data watch" none data /app/conf/a change_ancestors
missed "a changed ancestor fires no child watch" none child /app/conf change_ancestors
missed "a changed znode fires no child watch" none child /app change_ancestors
missed "a changed ancestor fires nothing after a restart" none data /app/conf/a restart_after zk writer set /app again
missed "a changed znode fires its data watch" "changed /app" data /app change_ancestors
missed "a replaced ancestor fires a data watch" "changed /app/conf/a" data /app/conf/a exchange
mv "$mnt/old" "$mnt/next"
missed "a replaced ancestor fires a child watch after a restart" "children /app/conf" child /app/conf restart_after exchange
stop_mount "$mnt"
stop_pactd
finish
