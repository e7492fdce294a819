#!/bin/bash
# A cluster of init and join switches from ZooKeeper, goes back, and switches again. Keys, grants and running mounts stay. A session from
# ZooKeeper acts for its principal, and a guessed password opens only what it should.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

convert() { on "$2" "$1-zookeeper" "${@:3}" "$WORK/zoo-$2/zoo.cfg"; }
go_there() {
    for h; do
        [[ ! ${REPLICA_PIDS[h]:-} ]] || stop "$h"
        check "host $h is converted" convert from "$h"
        start "$h"
    done
}
shows() { [[ $(cat "$WORK/$1") == "$2" ]]; }
writes() { echo "$2" | dd of="$WORK/$1" status=none; }
claims() { zk thief guess_password "$3" >/dev/null && is "$1" "$2" thief connect "${ZK_PORTS[1]}"; } # WHAT ANSWER SESSION

configure_hosts 3
for h in 1 2 3; do write_zookeeper $h --znode /app/config=old --znode /other=1 --writes $((h == 3 ? 2 : 3)); done
found
check "one member is no majority of three" prints 1 "must be a majority" convert from 1 -n
join_members 2 3
on 1 mkdir /app && on 1 mkdir /guests
on 1 grant --key-out "$WORK/guests.key" guests /guests r >/dev/null
on 1 invite --grant team /app rw | on 4 join --name four - >/dev/null
for h in 5 6; do on 1 invite | on $h join --name "host$h" - >/dev/null; done
mount_host 4
mount_host 5
echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_team="secret"; };' | install -m 600 /dev/stdin "$WORK/jaas"
for h in 1 2 3; do
    settings=$(convert from $h -n 2>/dev/null | grep ' = ' | grep -v timeouts)
    printf '%s\n' "$settings" 'zookeeper-as = guests' "zookeeper-sasl = $WORK/jaas" >>"$WORK/$h/pactd.conf"
done
stop 2 && start 2
check "a prepared replica leaves the port to ZooKeeper" not ask_host 2 ruok
check "and says so" eventually prints 0 'no member is converted; the switch waits for: 1 2 3' at 2 status
eventually have_voters 1 2 3

echo "# a rehearsal and its abort"
go_there 3
check "the others serve on" eventually on 1 health
for h in 1 2 3; do
    check "status at host $h says where the switch stands" eventually prints 0 'converted members: 3; the switch waits for: 1 2' at $h status
    check "and calls nobody unreachable" not grep -E 'unreachable|not reached' <(at $h status)
    check "also in JSON" test "$(at $h -j status | jq -c '[.switch_waits_for, [.members[].converted]]')" == '[[1,2],[false,false,true]]'
done
check "so does the command" prints 0 'does not serve yet: converted members: 3; the switch waits for: 1 2' convert from 3
stop 3
check "the other command aborts" prints 0 aborted convert to 3
start 3
check "the member is back in its cluster" eventually have_voters 1 2 3

echo "# the way there"
go_there 3
eventually on 1 health
on 1 host revoke host6 &>/dev/null
go_there 1 2
eventually have_voters 1 2 3 || fail "the cluster does not begin"
check "the command confirms that the cluster serves" prints 0 "The cluster serves, with $(on 1 -j status | jq .znodes) znodes and" convert from 2
check "a running mount shows the new tree" eventually shows 5.mnt/other 1
check "so does one with a granted key" eventually shows 4.mnt/app/config old
check "which may write in its directory" eventually writes 4.mnt/app/config new
check "and nowhere else" not on 4 set /other 2
check "a host that was revoked after the rehearsal stays out" not on 6 get /other
check "status no longer shows a switch" not grep -E '^switch|converted' <(for h in 1 2 3; do at $h status; done)
check "status names the way back" prints 0 'zookeeper-way-back is on' on 1 status

begin moved
zk moved guess_password "$MOVED_SESSION" >/dev/null
for h in 1 2; do
    is "the session from ZooKeeper goes on at host $h" again moved connect "${ZK_PORTS[h]}"
    is "it acts as the port's principal" 'error -102' moved get /app/owner
    zk moved sasl team secret >/dev/null
    is "and after SASL as its own, although it has an ephemeral" me moved get /app/owner
done
begin new
begin thief
is "a new session begins" new new connect "${ZK_PORTS[1]}"
first_id=$(zk new session_id)
claims "it has ZooKeeper's password" again "$first_id"
eventually writes '5.mnt/{ephemeral}host' 5
value_of "$WORK/5.mnt/.pact/session" session && mount_session=$VALUE
claims "such a password does not open a mount's session" expired "$mount_session"

echo "# back, and there again"
on 1 sync >/dev/null
stop 1 2 3
for h in 1 2 3; do
    check "host $h goes back" convert to $h
    echo 1000 >"$WORK/zoo-$h/data/version-2/currentEpoch" # ZooKeeper has elected a leader.
    sed -i /way-back/d "$WORK/$h/pactd.conf"
done
go_there 1 2 3
eventually have_voters 1 2 3 || fail "the cluster does not begin again"
claims "the mount's session has not become a client's" expired "$mount_session"
check "the granted mount writes again" eventually writes 4.mnt/app/config newer
check "and the other mount sees that" eventually shows 5.mnt/app/config newer
is "the first session still lives" again moved connect "${ZK_PORTS[3]}"
check "status no longer names the way back" test "$(on 1 -j status | jq .zookeeper_way_back)" == false
begin last
is "another session begins" new last connect "${ZK_PORTS[1]}"
check "with a higher id" test "$(zk last session_id)" -gt "$first_id"
claims "and a secret password" expired "$(zk last session_id)"
join_members_later() { on 1 invite --replica | on 7 join --address 127.0.0.7 - >/dev/null && start 7 && on 1 member add 4=127.0.0.7:7281:7181; }
check "a new member joins" join_members_later
check "and has the tree" test "$(at 7 get /app/config)" == newer
finish
