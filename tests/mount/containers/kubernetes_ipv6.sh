#!/bin/bash
# The Helm chart works on a real cluster with one node that has only IPv6. FAMILIES="6 4" or "4 6" runs the test with both families.
# Label: soak
# shellcheck disable=SC2016  # the pods' shells expand what they are given
. "$(dirname "$0")/../support/lib.sh"
: "${FAMILIES:=6}"
# shellcheck source=tests/mount/containers/kubernetes.common
. "$(dirname "$0")/kubernetes.common"

in_replica() { k exec pactfs-pactd-1 -c pactd -- "$@"; }

unshare --net sh -c 'ip link set lo up && ip address add fd00::1 dev lo' || skip "there is no IPv6"
start_cluster 1
load_programs local "$PACT_BIN"
example kubernetes.md 'repository:' | sed 's/name: kafka/name: pactfs/' >"$SHARE/pactfs.yaml"

check "the chart is installed" page 'install pactfs' || finish
check "the example's pods start" page 'rollout status'
check "one of them writes through the mount" await in_replica pactctl get /teams/web/leader
check "a ZooKeeper client reads the tree through the Service" in_replica pactctl import -n pactfs-zookeeper:2181
read -ra addresses < <(k get pod pactfs-pactd-2 -o 'jsonpath={.status.podIPs[*].ip}')
check "a replica has an address of each family" test "${#addresses[@]}" == "$(wc -w <<<"$FAMILIES")"
for address in "${addresses[@]}"; do
    check "all ports answer at $address" in_replica bash -ec 'for port in 2181 7181 7281 7381; do : <"/dev/tcp/$0/$port"; done' "$address"
done
finish
