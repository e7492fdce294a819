#!/bin/bash
# examples/kubernetes upgrades the last release on a real cluster with one node. While a program writes to the node's mount,
# pods are deleted, evicted and updated, and come back with other addresses. No acknowledged write is lost.
# The commands of the installation come from docs/kubernetes.md.
# Label: soak
# shellcheck disable=SC2016  # the node's and the pods' shells expand what they are given
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/containers/kubernetes.common
. "$(dirname "$0")/kubernetes.common"
cd "$(dirname "$0")/../../.." || exit 1
RELEASE=$(<tests/released/last) TREE=/mnt/pactfs/pact

node() { on node1 "$@"; }
in_replica() { k exec "pactd-$1" -- "${@:2}"; }
leading_pod() { in_replica 1 pactctl --json status | sed -nE 's/.*"leader":([1-3]),.*/pactd-\1/p' | grep .; }
address_of() { k get pod "$1" -o 'jsonpath={.status.podIP}'; }
replicas_agree() {
    local digests
    digests=$(for i in 1 2 3; do in_replica "$i" pactctl --json status; done | grep -oE '"digest":"[0-9a-f]+"')
    [[ $(wc -l <<<"$digests") == 3 && $(sort -u <<<"$digests" | wc -l) == 1 ]]
}
evict() {
    k create --raw "/api/v1/namespaces/pactfs/pods/$1/eviction" -f - \
        <<<'{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'"$1"'"}}'
}

# working TEXT: prints the worker that works with this configuration; fails unless there is exactly one
working() {
    local lines
    lines=$(k logs -l app.kubernetes.io/name=worker -c worker --prefix --tail 1 | grep -F "working with: $1") &&
        [[ $(wc -l <<<"$lines") == 1 ]] && cut -d / -f 2 <<<"$lines"
}

# The writer creates numbered files, and notes each number as acknowledged or as failed.
start_writer() {
    node mkdir -p $TREE/load
    : >"$SHARE/acknowledged" && : >"$SHARE/failed" && rm -f "$SHARE/stop"
    node bash -c 'for ((i = $1; ; i++)); do
        [[ ! -e /share/stop ]] || exit 0
        if echo $i >$0/load/$i && sync $0/load/$i; then echo $i >>/share/acknowledged; else echo $i >>/share/failed; fi
        sleep 0.02
    done' $TREE "$1" 2>>"$WORK/writer.log" &
    WRITER=$!
}
stop_writer() { touch "$SHARE/stop" && wait "$WRITER"; }
acknowledged() { wc -l <"$SHARE/acknowledged"; }
has_written() { (($(acknowledged) >= $1)); }
writes_go_on() { eventually has_written $(($(acknowledged) + 20)); }
nothing_is_lost() { node env -C "$TREE/load" sh -c 'sync . && xargs cat </share/acknowledged | cmp - /share/acknowledged'; }

# --- installation ---

released=$(tests/released/build "$RELEASE") || skip "the last release cannot be built"
start_cluster 1
load_programs local "$released"
load_programs next "$PACT_BIN"
tar -c -C "$WORK/layer-next" usr | on control tar -x -C /
git archive "$RELEASE" examples/kubernetes | tar -x -C "$SHARE"

check "the manifests of the last release are installed" page 'pactctl keygen' || finish
check "all pods become ready" settles || finish
check "no replica had to restart while it waited for its peers" test "$(restarts pactd)" == '0 0 0'
check "one worker holds the lock and reads its configuration" await working 'greeting = hello'
in_replica 1 pactctl set /worker/config 'greeting = good morning'
cp -r examples/kubernetes "$SHARE/examples"
sed -i 's/newTag: local/newTag: next/' "$SHARE/examples/kubernetes/kustomization.yaml"
check "today's manifests are applied over those of the last release" kubectl apply -k examples/kubernetes
check "all pods are replaced" settles || finish
check "the worker reads the configuration from before the upgrade" await working 'greeting = good morning'
holder=$(working greeting)
k label pod "$holder" pactfs-zookeeper-client=true >/dev/null
check "a ZooKeeper client reads the tree through the Service" \
    eventually k exec "$holder" -c worker -- pactctl import -n zookeeper.pactfs:2181

# --- one replica at a time, under load ---

before=$(restarts worker)
start_writer 0
check "the writer writes" writes_go_on
victim=$(leading_pod) || fail "no replica leads"
address=$(address_of "$victim")
check "the leader's pod is deleted" k delete pod "$victim"
check "writes go on without the old leader" writes_go_on
check "the deleted pod comes back" settles
check "the new pod has another address" test "$(address_of "$victim")" != "$address"

check "one replica may be evicted" eventually evict pactd-1
check "the disruption budget protects the other replicas" eval 'evict pactd-2 2>&1 | grep "disruption budget"; ((PIPESTATUS[1] == 0))'
check "the evicted pod comes back" settles

check "a rolling update replaces all replicas" eval 'k rollout restart statefulset/pactd && k rollout status statefulset/pactd --timeout 10m'
check "a replica's volume is deleted" k delete pvc/data-pactd-3 pod/pactd-3
check "the replica comes back with an empty volume" settles
check "the mount's pod is deleted" k delete pod -l app.kubernetes.io/name=pactfs
check "its successor is ready" settles
check "writes go on after all these changes" writes_go_on
stop_writer
echo "# $(acknowledged) writes were acknowledged"
timed check "no write has failed" diff /dev/null "$SHARE/failed"
check "every acknowledged write is there" nothing_is_lost
check "all replicas have the same state" eventually replicas_agree
timed check "the same worker has held the lock throughout" test "$(working greeting) $(restarts worker)" == "$holder $before"

# --- all replicas at once ---

start_writer 1000000
writes_go_on
began=$SECONDS
check "all replicas' pods are killed" k delete pod pactd-{1,2,3} --grace-period 1
check "the replicas find each other at their new addresses" settles
check "the mount finds the replicas again" writes_go_on
echo "# writes were possible again after $((SECONDS - began)) s"
stop_writer
check "every write that was acknowledged around the outage is there" nothing_is_lost

# --- the application and the mount ---

await working greeting
check "the lock holder's pod is deleted" k delete pod "$(working greeting)"
check "another worker takes over" await working greeting
settles
check "the mount's container is killed" kill_mount node1
check "a killed mount is replaced" eventually node sh -c "echo 'greeting = once more' >$TREE/worker/config"
check "one worker holds the lock after the kill" await working 'greeting = once more'

check "everything is deleted" kubectl delete -k examples/kubernetes --cascade=foreground
check "no mount is left on the node" eventually not node grep -q fuse.pactfs /proc/mounts
finish
