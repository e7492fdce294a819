#!/bin/bash
# Members take each other's addresses. host renumber gives the same result if it is repeated, split or killed.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit 1

# Addresses are given by their last number.
renumber() { # HOST OLD=NEW...
    local pairs=("${@:2}")
    pairs=("${pairs[@]/=/=127.0.0.}")
    on "$1" host renumber "${pairs[@]/#/127.0.0.}" >/dev/null
}
numbers() { grep -oP '127\.0\.0\.\K\d+' | xargs; }
configured() { grep ^ensemble "$1/pactd.conf" | numbers; }
has_saved() { [[ $(grep '^members.*,3=[^,]*/voter' "$1/pactd.conf.saved/members" | numbers) == "$2" ]]; }
all_saved() { has_saved 1 "$1" && has_saved 2 "$1" && has_saved 3 "$1"; }
save_files() { rm -rf "$2" && cp -a "$1" "$2"; }
put_back() { save_files "$1.before" "$1"; }

found
join_members 2 3
on 1 invite | on client join - >/dev/null
eventually all_saved '1 2 3'
stop 1 2 3
for host in 1 client; do save_files $host $host.before; done

# Each of these takes seconds in which nobody answers, so the members run it side by side.
renumber_each() { # HOSTS OLD=NEW...
    local host pid pids=()
    for host in $1; do
        renumber "$host" "${@:2}" &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || fail "host renumber ${*:2} fails"; done
}

echo "# parts and repetitions"
renumber_each '1 client' 3=4
renumber_each '1 client' 2=3
gives "each part stays" '1 3 4' configured 1
renumber_each '1 client' 2=3 3=4
gives "a chain does not act again after its parts" '1 3 4' configured 1
gives "nor on a host that only mounts" '1 3 4' numbers <client/servers
put_back 1 && put_back client
renumber client 1=2 && renumber client 2=1
gives "the halves of a swap lose no server" '1 2 3' numbers <client/servers

kill_at_each_change() { # HOST
    local call count
    renumber "$1" 1=2 2=3 3=1
    save_files "$1" after
    for call in mkdir write renameat unlinkat; do
        for ((count = 1; ; count++)); do
            put_back "$1"
            strace -o /dev/null -e "inject=/^$call:signal=KILL:when=$count" "$PACT_BIN/pactctl" --config-dir "$1" host renumber \
                127.0.0.1=127.0.0.2 127.0.0.2=127.0.0.3 127.0.0.3=127.0.0.1 &>/dev/null
            (($? == 137)) || break
            renumber "$1" 1=2 2=3 3=1
            check "the next run on host $1 finishes after $call $count" diff -r "$1" after
        done 2>/dev/null
        check "$call was interrupted" test $count -gt 1
    done
    put_back "$1"
}
if installed strace; then
    kill_at_each_change client
    [[ ! ${PACT_SOAK:-} ]] || kill_at_each_change 1
fi

echo "# a rotation, with a latecomer"
renumber_each '1 2 3 client' 1=2 2=3 3=1
renumber_each '1 client' 3=1 1=2 2=3
gives "a second run does not rotate again" '2 3 1' configured 1
gives "nor on a host that only mounts" '2 3 1' numbers <client/servers
start 1 2
check "two members serve" eventually on 1 mkdir /rotated
start 3
check "all addresses are recorded" eventually all_saved '2 3 1'
gives "a later run changes nothing" false jq .changed <(on 1 -j host renumber 127.0.0.{1=127.0.0.2,2=127.0.0.3,3=127.0.0.1})

echo "# a swap that the third member learns by itself"
stop 1 2
renumber_each '1 2' 2=3 3=2
start 1 2
check "the swap is recorded" eventually all_saved '3 2 1'
renumber 3 2=3 3=2
replica_has_ended 3
gives "the command does not undo the swap there" '3 2 1' configured 3
stop 1 2

echo "# the same two hosts swap twice"
sed -i '/^ensemble/s/127.0.0./10.0.0./g' 1/pactd.conf
rm 1/pactd.conf.saved/members
for number in 2 3; do
    ip address add 10.0.0.$number/32 dev lo
    on 1 host renumber 10.0.0.2=10.0.0.3 10.0.0.3=10.0.0.2 >/dev/null
    check "the same pairs follow the host's own address" grep "^ensemble = 1=10.0.0.$number:" 1/pactd.conf
    ip address delete 10.0.0.$number/32 dev lo
done
finish
