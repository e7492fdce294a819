#!/bin/bash
# The manifests and the commands of examples/kubernetes work on a real cluster with one node. While a program writes to the node's
# mount, replicas' pods are deleted, evicted and updated, and come back with other addresses. No acknowledged write is lost.
# Label: soak
# shellcheck disable=SC2016  # the node's and the pods' shells expand what they are given
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/archive.common
. "$(dirname "$0")/archive.common"
# shellcheck source=tests/mount/operations/kubernetes.common
. "$(dirname "$0")/kubernetes.common"
cd "$(dirname "$0")/../../.." || exit 1
PATIENCE=300 TREE=/mnt/pactfs/pact

k() { kubectl -n pactfs "$@"; }
in_replica() { k exec "pactd-$1" -- "${@:2}"; }

# page N: runs the Nth block of commands in the README
page() {
    node env -C /root bash -ec "$(awk -v n="$1" '/^```/{ code = /sh$/; block += code; next } code && block == n' \
        examples/kubernetes/README.md)"
}

all_ready() {
    k rollout status --watch=false statefulset/pactd | grep -q complete &&
        k wait --timeout 5s --for condition=Ready pod/pactd-{1,2,3} &&
        k wait --timeout 5s --for condition=Ready pod -l 'app.kubernetes.io/name in (pactfs, worker)'
}

settles() { eventually all_ready || { k get pods -o wide && k events | tail -n 10 && false; }; }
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
restarts() { k get pods -l "app.kubernetes.io/name=$1" -o 'jsonpath={..containerStatuses[*].restartCount}'; }
has_restarted() { local now && now=$(restarts "$1") && [[ $now != "$2" ]]; } # NAME EARLIER_RESTARTS

# The writer creates numbered files, and notes each number as acknowledged or as failed.
start_writer() {
    node mkdir -p $TREE/load
    : >"$NODE/tmp/acknowledged" && : >"$NODE/tmp/failed" && rm -f "$NODE/tmp/stop"
    node bash -c 'for ((i = $1; ; i++)); do
        [[ ! -e /tmp/stop ]] || exit 0
        if echo $i >$0/load/$i && sync $0/load/$i; then echo $i >>/tmp/acknowledged; else echo $i >>/tmp/failed; fi
        sleep 0.02
    done' $TREE "$1" 2>>"$WORK/writer.log" &
    WRITER=$!
}
stop_writer() { touch "$NODE/tmp/stop" && wait "$WRITER"; }
acknowledged() { wc -l <"$NODE/tmp/acknowledged"; }
has_written() { (($(acknowledged) >= $1)); }
writes_go_on() { eventually has_written $(($(acknowledged) + 20)); }
nothing_is_lost() { node env -C "$TREE/load" sh -c 'sync . && xargs cat </tmp/acknowledged | cmp - /tmp/acknowledged'; }

# --- installation ---

mkdir "$WORK/image" "$WORK/pause"
make_archive "$WORK/unpacked"
cp "$ARCHIVE" "$WORK/image"
cp examples/container/Containerfile "$WORK/image"
printf 'FROM debian:bookworm-slim\nENTRYPOINT ["sleep", "infinity"]\n' >"$WORK/pause/Containerfile"
boot_node
check "the image is built" load_image "$WORK/image" pactfs || finish
load_image "$WORK/pause" pause >/dev/null 2>&1 || fail "the image for the pods' sandboxes cannot be built"
start_cluster
for i in 1 2 3 4; do add_volume "volume-$i" >/dev/null || fail "a volume cannot be added"; done
cp -r examples "$NODE/root"
printf '#!/bin/sh\nexec podman --cgroup-manager cgroupfs --events-backend none run --rm --network none --user root -v /root:/root -w /root \
    pactfs:local pactctl "$@"\n' >"$NODE/usr/bin/pactctl" && chmod +x "$NODE/usr/bin/pactctl"

check "the README's commands install everything" page 1 || finish
check "all pods become ready" settles || finish
check "no replica had to restart while it waited for its peers" test "$(restarts pactd)" == '0 0 0'
check "one worker holds the lock and reads its configuration" eventually working 'greeting = hello'
check "the README's other commands work" page 2
check "the worker reads the changed configuration" eventually working 'greeting = good morning'
holder=$(working greeting)
k label pod "$holder" pactfs-zookeeper-client=true >/dev/null
check "a ZooKeeper client reads the tree through the Service" \
    eventually k exec "$holder" -c worker -- pactctl import -n zookeeper.pactfs:2181

# --- one replica at a time, under load ---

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
check "writes go on after all these changes" writes_go_on
stop_writer
echo "# $(acknowledged) writes were acknowledged"
timed check "no write has failed" diff /dev/null "$NODE/tmp/failed"
check "every acknowledged write is there" nothing_is_lost
check "all replicas have the same state" eventually replicas_agree
timed check "the same worker has held the lock throughout" test "$(working greeting) $(restarts worker)" == "$holder 0 0"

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

eventually working greeting
check "the lock holder's pod is deleted" k delete pod "$(working greeting)"
check "another worker takes over" eventually working greeting
settles
before=$(restarts worker)
check "the mount's pod is deleted" k delete pod -l app.kubernetes.io/name=pactfs
check "the workers notice that they lost the mount" eventually has_restarted worker "$before"
check "the mount comes back" settles
node sh -c "echo 'greeting = welcome back' >$TREE/worker/config"
check "one worker holds the lock in the new mount" eventually working 'greeting = welcome back'

container=$(k get pod -l app.kubernetes.io/name=pactfs -o 'jsonpath={..containerStatuses[0].containerID}')
check "the mount's container is killed" node ctr -n k8s.io tasks kill --all --signal KILL "${container##*/}"
check "a killed mount is replaced" eventually node sh -c "echo 'greeting = once more' >$TREE/worker/config"
check "one worker holds the lock after the kill" eventually working 'greeting = once more'

check "everything is deleted" node env -C /root kubectl delete -k examples/kubernetes --cascade=foreground
check "no mount is left on the node" eventually not node grep -q fuse.pactfs /proc/mounts
finish
