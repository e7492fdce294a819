#!/bin/bash
# Today's programs go on from the files that release 1.5.0 has written during a switch from ZooKeeper.
# `switch_stored.sh --write` makes switch_stored.tar.xz, which must not change once it is released.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
archive=${0%.sh}.tar.xz

save() { mkdir -p "$WORK/sets/$1" && cp -a "$WORK"/{zoo-1,data-1} "$WORK/sets/$1"; }
write_archive() {
    write_zookeeper 1 --znode /old=name
    start_members 1 && eventually ctl limits file=2M && stop_members 1
    convert from 1 && save pending
    start_replica 1 --snapshot-every 100 && start_mount "$WORK/m" && mv "$WORK"/m/{old,new} && mkdir "$WORK"/m/{1..100} &&
        eventually compgen -G "$WORK/data-1/snapshot-*2????????" && stop_mount "$WORK/m" && ctl set /app 5 && stop_members 1 || return
    save serving
    convert to 1 && save given-back
    tar -C "$WORK/sets" --exclude zoo.cfg -caf "$archive" .
}

# The journal names the directory of the run that has written it.
load() {
    configure_hosts 1
    tar -C "$WORK" --strip-components 2 -xf "$archive" "./$1"
    find "$WORK/data-1" -name 'switch.*' -exec sed -i "s|^directory .*/zoo-1|directory $WORK/zoo-1|" {} +
}

serves() { # SET VALUE
    start_members 1
    check "$1: the znodes are there" eventually app_is "$2"
    check "$1: so is the cluster's limit" prints 0 2097152 ctl --json limits
    begin "$1" && zk "$1" guess_password "$MOVED_SESSION" >/dev/null
    is "$1: the session goes on" again "$1" connect "${ZK_PORTS[1]}"
    is "$1: with its ephemeral" /app/owner "$1" ephemerals
    stop_members 1
}

configure_hosts 1
[[ ${1:-} != --write ]] || check "the archive is written" write_archive
load pending && check "pending: the switch can be aborted" prints 0 aborted convert to 1
load pending && serves pending 3
load serving && serves serving 5
check "serving: the way back is open" prints 0 converted convert to 1
load given-back && check "given-back: the way back can be aborted" prints 0 aborted convert from 1
serves given-back 5

find_released b911d34cae97 || { leave_out "$RELEASED" && finish; }
configure_hosts 1
write_zookeeper 1
PACT_BIN=$RELEASED start_replica 1 --state-version 16
PACT_BIN=$RELEASED eventually ctl limits file=2M || fail "1.8.0 takes no write"
stop_members 1
check "data below state version 17 is refused" prints 1 'upgrade all members first' convert from 1 -n
finish
