#!/bin/bash
# An ensemble takes more than 16 members.
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"
last=$(limit 64 17)
lists() { [[ $(status_of "$1" | grep -o '{"id":' | wc -l) == "$2" ]]; } # ID COUNT
add_observer() {
    place
    newcomer "$1"
    ctl member add "$1=$PLACE" --observer >"$WORK/added" 2>&1 || fail "replica $1 is not added: $(<"$WORK/added")"
}
stop_observers() {
    local id
    for id in "${!REPLICA_PIDS[@]}"; do ((id == 1)) || stop_replica "$id"; done
}

start_ensemble 1
for id in {2..16}; do add_observer "$id"; done
# Every member links to every other, so about 45 replicas saturate two processors. The load grows with the square of their number.
together=$last
if ((last == 64 && $(nproc) < 8)); then
    leave_out "this machine has too few processors to run 64 members at once"
    together=17
fi
for ((id = 17; id <= last; id++)); do
    ((id <= together)) || stop_observers
    add_observer "$id"
done
if ((last == 64)); then
    place
    check "a 65th member is refused" ctl_refuses "more members" 1 member add "65=$PLACE" --observer
fi

SERVERS=127.0.0.1:${CLIENT_PORTS[last]}
check "the last member lists all $last" eventually lists "$last" "$last"
start_mount "$mnt"
echo 'from afar' >"$mnt/file"
check "a write through that member reaches the leader" \
    test "$(SERVERS=127.0.0.1:${CLIENT_PORTS[1]} ctl get /file)" = 'from afar'
stop_mount "$mnt"
stop_ensemble
finish
