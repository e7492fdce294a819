#!/bin/bash
# Two followers cannot reach each other, so the loss of the leader would stop all writes. Each member must say so, and neither the
# chart's hook nor anything else that asks `health --without` may restart a replica.
[[ ${PACT_OWN_NETWORK:-} ]] || PACT_OWN_NETWORK=1 exec unshare --net bash "$0" "$@"
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/hosts.common
. "$(dirname "$0")/../support/hosts.common"
HOOK=$(realpath "$(dirname "$0")/../../../examples/helm/pactfs/scripts/prepare-upgrade")
KEYS=$WORK/keys

ask() { SERVERS=$(address "$1"):${CLIENT_PORTS[$1]} ctl "${@:2}"; }
all_are_well() { for id in 1 2 3; do ask "$id" health --strict || return; done; }
routes() { in_host "$one" ip route "$1" blackhole "$(address "$other")" && in_host "$other" ip route "$1" blackhole "$(address "$one")"; }
warns() {
    ask "$1" -j health | jq -e ".healthy and .failure_tolerance == 0 and
        [.attention[] | [.id, .problem]] == [[$one, \"cut link\"], [$other, \"cut link\"]]"
}
prepare_upgrade() {
    PATH=$PACT_BIN:$PATH PACTFS_SERVERS=$SERVERS PACTFS_KEY=$KEYS/mount.key SETTINGS=new INSTALLED_SETTINGS=old MEMBERS=$ENSEMBLE \
        PACTD_ENSEMBLE=$ENSEMBLE "$HOOK"
}

ip link set lo up
begin_network
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
for id in 1 2 3; do host_up $id && replica_on $id $id; done
for id in 1 2 3; do start_replica $id --silence 2000; done
check "all members are well" eventually all_are_well
leader=$(leader)
check "the leader can be spared" ctl health --without "$leader"
check "the hook permits a restart" prepare_upgrade

one=$((leader == 1 ? 2 : 1)) other=$((leader == 3 ? 2 : 3))
routes add
for id in 1 2 3; do check "member $id names both ends, and no voter may fail" eventually warns $id; done
check "the line names the link" ctl_refuses "members $one and $other cannot reach each other" 1 health --strict
check "so does status" grep -x "members $one and $other cannot reach each other: check the firewall" <(ctl status)
check "  as JSON" jq -e ".members[$one - 1].cut_links == [$other] and .members[$leader - 1].cut_links == []" <(ctl -j status)
check "the leader cannot be spared" ctl_refuses "member $leader cannot be spared" 1 health --without "$leader"
check "the hook refuses a restart" not prepare_upgrade
check "writes go on" ctl create /meanwhile x
routes del
check "the warning ends with the cut" eventually all_are_well

stop_replica "$other"
is_only_unreachable() { ctl -j health | jq -e "[.attention[] | [.id, .problem]] == [[$other, \"unreachable\"]]"; }
check "a stopped member is no cut link" eventually is_only_unreachable
check "that member can be spared" ctl health --without "$other"
check "another cannot" not ctl health --without "$one"
check "--without needs an id" ctl_refuses 'takes the id of a replica' 2 health --without 256
stop_ensemble
finish
