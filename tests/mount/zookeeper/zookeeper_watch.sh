#!/bin/bash
# `pactctl watch` goes on, and reports each change once, when a client's znode turns into a directory or a file.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

declare -A WATCHES
start_watch() { # NAME ARGUMENT...
    "$PACT_BIN/pactctl" -s "$SERVERS" watch "${@:2}" >"$WORK/$1" 2>"$WORK/$1.err" &
    WATCHES[$1]=$!
    started "$WORK/$1.err" $! watching "the watch"
}
has_printed() { # NAME LINE...
    eventually says_or_ended "$WORK/$1" "${WATCHES[$1]}" "${*: -1}"
    check "the watch '$1' has printed each change once" diff <(printf '%s\n' "${@:2}") "$WORK/$1"
}
run() { [[ $(zk a "$@") != @(error|broken)* ]] || fail "the client cannot $*"; }

port=$(free_ports 1)
start_ensemble 1 --zookeeper "$port"
begin a
run connect "$port"
for path in /top /top/t /gone /away /away/t; do run create $path; done

echo "# first data, then children, while one watch is slow"
start_watch above -r /top
start_watch itself -r /top/t
start_watch slow -r /top/t
start_watch shallow /top/t
start_watch command /top/t -- printenv PACTFS_EVENT
freeze "${WATCHES[slow]}"
run set /top/t data
run create /top/t/brief
run delete /top/t/brief
run create /top/t/c data
run create /top/t/c/deep
kill -CONT "${WATCHES[slow]}"
eventually says_or_ended "$WORK/slow" "${WATCHES[slow]}" deep
run create /top/t/last
lines=('changed /top/t' {created,deleted}' /top/t/brief' 'created /top/t/c')
for name in above itself slow; do has_printed $name "${lines[@]}" 'created /top/t/'{c/deep,last}; done
has_printed shallow "${lines[@]}" 'created /top/t/last'
check "the command has run" eventually test -s "$WORK/command"
for name in "${!WATCHES[@]}"; do
    kill "${WATCHES[$name]}"
    ended "${WATCHES[$name]}" "the watch '$name'"
done

echo "# a deletion follows at once"
start_watch gone /gone
freeze "${WATCHES[gone]}"
run set /gone data
run delete /gone
run create /gone
kill -CONT "${WATCHES[gone]}"
has_printed gone {changed,deleted}' /gone'
check "the watch ends with an error" not wait "${WATCHES[gone]}"

echo "# during a reconnect, after which the replica knows only the difference"
start_watch parent -r /away
start_watch child -r /away/t
freeze "${WATCHES[parent]}" "${WATCHES[child]}"
stop_replica 1
start_replica 1 --zookeeper "$port"
eventually leader
run connect "$port"
run set /away/t data
run set_large /top 600000 # With this much log, a replica writes a snapshot when it stops.
stop_replica 1
start_replica 1
for name in parent child; do
    kill -CONT "${WATCHES[$name]}"
    has_printed $name 'changed /away/t'
    kill "${WATCHES[$name]}"
    ended "${WATCHES[$name]}" "the watch '$name'"
done
finish
