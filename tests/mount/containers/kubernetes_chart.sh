#!/bin/bash
# The Helm chart and the commands of docs/kubernetes.md work on a real cluster with three nodes. Restricted pods write, watch, hold
# locks and keep ZooKeeper sessions through upgrades, rollbacks and changes of members. Then a mount, a node and all volumes are lost.
# PACT_EARLIER_BIN names the programs to install first, of 1.5.0 or later. By default those are stripped copies of today's programs.
# STEPS="NAME …" chooses the steps after the installation.
# Label: soak
# shellcheck disable=SC2016,SC2317  # the pods' shells expand what they are given, and the steps are called by name
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/containers/kubernetes.common
. "$(dirname "$0")/kubernetes.common"

CHART=examples/helm/pactfs

web() { kubectl -n web "$@"; }
upgrade() { helm -n "$NAMESPACE" upgrade pactfs "$CHART" --reuse-values "$@"; }
revision() { helm -n pactfs get metadata pactfs -o json | jq .revision; }
pactctl() { k exec service/pactfs-zookeeper -c pactd -- pactctl "$@"; }
keys() { k get secret pactfs-keys -o 'jsonpath={.data}'; }
pod_ids() { k get pods -o 'jsonpath={.items[*].metadata.uid}' "$@"; }
pod_on() { kubectl -n "$1" get pod -l "app.kubernetes.io/name=$2" --field-selector "spec.nodeName=$3" -o name; } # NAMESPACE NAME NODE
tree_on() { on "$1" env -C "/var/lib/pactfs.$NAMESPACE.pactfs/pact" "${@:2}"; }
has_members() { pactctl --json health | jq -e ".members == $1 and .failure_tolerance == $2"; } # COUNT TOLERANCE
prints() { local said && said=$("${@:2}" 2>&1); echo "$said"; [[ $said == *"$1"* ]]; }        # TEXT COMMAND...

# --- the clients ---

in_client() { web exec "$(pod_on web client "$1")" -c files -- bash -ec "$2"; }
client_log() { web logs "$(pod_on web client "$1")" -c files "${@:2}"; }
last_written() { client_log "$1" --tail 1 | grep -oE '^[0-9]+'; }
has_written() { (($(last_written "$1") > $2)); }
writes_go_on() { await has_written "$1" $(($(last_written "$1") + 5)); }
lowest_seen() { web logs -l app.kubernetes.io/name=client -c files --tail 1 | cut -d ' ' -f 3 | sort -n | sed -n 1p; }
all_see_beyond() { (($(lowest_seen) > $1)); }
has_files() { in_client "$1" "sync /pact; seq -f '/pact/load/$2 %g' 0 $3 | xargs -d '\n' cat | cmp - <(seq 0 $3)"; } # NODE WRITER LAST
has_sessions() { [[ $(pactctl ls /clients | wc -l) == "$1" ]]; }

# Prints what a disturbance would change: the restarts of containers, the fencing tokens of locks, and the sessions' znodes.
client_state() {
    web get pods -l 'app.kubernetes.io/name != worker' -o 'custom-columns=:.metadata.name,:..restartCount'
    tree_on node1 grep held-by teams/web/.pact/locks | sort
    tree_on node1 ls clients
}

is_undisturbed() {
    await all_see_beyond $(($(lowest_seen) + 5)) && client_state | diff "$WORK/client-state" - && return
    web logs -l pactfs-zookeeper-client --all-containers --previous --ignore-errors --prefix --tail 3
    client_state >"$WORK/client-state"
    false
}
nobody_notices() { check "the pods settle after $1" settles && check "no client notices $1" is_undisturbed; }

# Prints the example's pod that leads, and fails unless there is exactly one.
leading_worker() {
    local lines
    lines=$(web logs -l app.kubernetes.io/name=worker --prefix --tail 1 | grep leading) &&
        [[ $(wc -l <<<"$lines") == 1 ]] && cut -d / -f 2 <<<"$lines"
}
node_of() { web get pod "$1" -o 'jsonpath={.spec.nodeName}'; }

# --- the steps ---

prepare_cluster() {
    local earlier=${PACT_EARLIER_BIN:-$WORK/earlier}
    [[ ${PACT_EARLIER_BIN:-} ]] || install -Ds -t "$earlier" "$PACT_BIN"/pact{d,fs,ctl}
    start_cluster 3
    load_programs local "$earlier"
    load_programs next "$PACT_BIN"
    example kubernetes.md 'repository:' >"$SHARE/pactfs.yaml"
    cp "$SOURCES"/tests/mount/containers/kubernetes_clients.* "$SHARE"
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pactfs-zookeeper.pactfs -keyout "$SHARE/tls.key" -out "$SHARE/tls.crt" 2>/dev/null
    cp "$SHARE/tls.crt" "$SHARE/ca.crt"
}

install_chart() {
    check "the chart is installed" page 'install pactfs' || finish
    FIRST_KEYS=$(keys)
    check "no replica has restarted" test "$(restarts pactd)" == '0 0 0'
    check "TLS is switched on" page zookeeper-tls
    kubectl label namespace web pod-security.kubernetes.io/enforce=restricted >/dev/null
    check "the example's restricted pods start" page 'rollout status' || finish
    check "one of them leads" await leading_worker
    web create secret generic client --from-file={kubernetes_clients.py,tls.crt,tls.key,ca.crt} >/dev/null
    check "the clients are admitted" web apply -f kubernetes_clients.yaml || finish
    settles
    check "each client sees the files of all" await all_see_beyond 5
    check "ZooKeeper's clients have sessions, one with TLS" await has_sessions 4
    client_state >"$WORK/client-state"
    check "each client holds its lock" test "$(grep -c holds "$WORK/client-state")" == 3
}

use_volume() {
    local peak
    check "the volume is the team's directory" prints held-by-node1 pactctl ls /teams/web
    check "fsGroup has changed nothing" prints '644 1000 0' in_client node1 'stat -c "%a %u %g" /pact/leader'
    check "the node's users cannot reach the directory" \
        prints denied on node1 setpriv --reuid 1000 ls /var/lib/pactfs.pactfs.pactfs/pact/teams/web
    check "the team cannot lift its quota" prints denied in_client node1 'echo bytes 0 >/pact/.pact/quota'
    check "three files of 15 MiB are written at once" \
        in_client node1 'seq 3 | xargs -P 3 -I N dd if=/dev/urandom of=/pact/large-N bs=1M count=15 conv=fsync'
    peak=$(on node1 sh -c 'for pid in $(pgrep ^pactfs); do cat /proc/$pid/status; done' | awk '/^VmHWM/ { sum += $2 } END { print sum }')
    check "the mount's peak of $((peak / 1024)) MiB is within its request" test "$peak" -lt $((256 * 1024))
    in_client node1 'rm /pact/large-?'
    check "the team has its quota" prints "of $((64 << 20))" pactctl quota /teams/web
    check "the tree's limit follows the replicas' memory" prints '256' pactctl limits
    nobody_notices "large writes"
}

runs_programs_of() { # TAG
    local name
    for name in "${NODES[@]}"; do
        on "$name" sh -c 'cmp - /proc/$(pgrep -x pactfs-worker)/exe' <"$WORK/layer-$1/usr/bin/pactfs" || return
    done
}

upgrade_programs() {
    local began longest leader
    leader=$(leading_worker)
    check "the image is upgraded" page image.tag=next
    nobody_notices "the upgrade"
    check "the new program serves each mount" runs_programs_of next
    check "the upgrade is rolled back" helm -n pactfs rollback pactfs --wait
    nobody_notices "the rollback"
    check "the old program serves each mount" runs_programs_of local

    began=$(date -u +%FT%TZ)
    check "only the mounts' values change" upgrade --set 'mount.options={memory=48M},metrics.textfileDirectory=/var/lib/metrics' --wait
    nobody_notices "the takeovers"
    longest=$(web logs -l app.kubernetes.io/name=client -c files --tail -1 --since-time "$began" | cut -d ' ' -f 2 | sort -n | tail -n 1)
    timed check "the longest write of $longest ms has taken at most a second" test "$longest" -le 1000
    check "the node has the mount's metrics" await on node1 grep -r '^pactfs_mount_connected{mountpoint=.*} 1' /var/lib/metrics
    check "the mounts' pods are deleted" k delete pod -l app.kubernetes.io/name=pactfs
    nobody_notices "the deleted pods"

    check "an option is set that no takeover can change" upgrade --set 'mount.options={consistency=open}'
    check "the new pod fails" await prints consistency k get pods -o 'jsonpath={..lastState.terminated.message}'
    check "the failed upgrade is rolled back" helm -n pactfs rollback pactfs --wait
    nobody_notices "the failed upgrade"
    check "the example's leader has stayed" test "$(leading_worker) $(NAMESPACE=web restarts worker)" == "$leader 0 0"
}

scale() {
    local with_five pods drained
    drained=$(k get pod pactfs-pactd-{1,2} -o 'custom-columns=:.spec.nodeName' | grep -m 1 'node[23]') # The pod `tls` is on node1.
    check "a node is drained" kubectl drain "$drained" --ignore-daemonsets --delete-emptydir-data
    check "one of three members is down" await has_members 3 0
    check "the other replicas are not restarted meanwhile" prints pactfs-members upgrade --set replica.options.history=1h
    check "the replicas grow to five meanwhile" page replicas=5
    with_five=$(revision)
    check "four of five members vote" await has_members 5 1
    check "the replicas do not shrink meanwhile" not upgrade --set replicas=3
    check "the job says why" prints 'needs attention' k logs job/pactfs-members
    kubectl uncordon "$drained" >/dev/null
    check "all five members vote" await has_members 5 2
    nobody_notices "the growth"

    pods=$(pod_ids pactfs-pactd-{1,2,3})
    check "the replicas shrink to three" upgrade --set replicas=3 --wait
    check "three members remain" await has_members 3 1
    nobody_notices "the shrinking"
    check "a rollback brings two replicas back with their old volumes" helm -n pactfs rollback pactfs "$with_five" --wait
    check "five members vote again" await has_members 5 2
    check "another rollback removes both" helm -n pactfs rollback pactfs --wait
    check "three members vote again" await has_members 3 1
    nobody_notices "these rollbacks"
    check "the first three pods have stayed" test "$(pod_ids pactfs-pactd-{1,2,3})" == "$pods"
}

# The second release is rendered without access to the cluster, and applied twice.
second_release() {
    local NAMESPACE=staging keys
    kubectl create namespace staging >/dev/null
    helm -n staging template pactfs "$CHART" -f pactfs.yaml --set replicas=1,teams.web.namespace=staging >"$SHARE/staging.yaml"
    check "a second release with the same name shares no object" kubectl create --save-config -f staging.yaml
    check "its jobs succeed" k wait --for condition=Complete --timeout 5m job --all
    check "the second release has a tree of its own" await tree_on node1 test -d teams/web -a ! -e teams/web/load
    keys=$(keys)
    check "the second release has keys of its own" test "$keys" != "$FIRST_KEYS"
    k delete job --all >/dev/null
    kubectl apply -f staging.yaml >/dev/null
    check "the jobs succeed a second time" k wait --for condition=Complete --timeout 5m job --all
    check "the keys stay" test "$(keys)" == "$keys"
    check "the second release is deleted" kubectl delete -f staging.yaml
    NAMESPACE=pactfs nobody_notices "the second release"
}

lose_volume() {
    check "a replica's volume is deleted" k delete pvc/data-pactfs-pactd-3 pod/pactfs-pactd-3
    settles
    check "the replica votes with a new volume" await has_members 3 1
}

lose_one_volume() { lose_volume && nobody_notices "the lost volume"; }

has_other_leader() { local now && now=$(tree_on "$1" cat teams/web/leader) && [[ $now && $now != "$2" ]]; } # NODE POD

lose_one_node() {
    local leader victim witness=node1 written
    web delete pod tls >/dev/null
    leader=$(leading_worker) && victim=$(node_of "$leader")
    [[ $victim != node1 ]] || witness=node2
    written=$(last_written "$victim")
    lose_node "$victim"
    check "the example's other pod takes the lock of a lost node" await has_other_leader "$witness" "$leader"
    check "writes go on" writes_go_on "$witness"
    check "the lost node's acknowledged writes are there" has_files "$witness" "$victim" "$written"
    check "the lost node's ZooKeeper session expires" await has_sessions 2
    start_node "$victim"
    check "the node's replica returns" await has_members 3 1
    check "the node's client writes to the tree again" await tree_on "$witness" test -e "teams/web/load/$victim $((written + 50))"
    settles
    check "the other nodes' clients have noticed nothing" test '0 0 0 0' == \
        "$(web get pods -l app.kubernetes.io/name=client --field-selector "spec.nodeName!=$victim" -o 'jsonpath={..restartCount}')"
}

lose_one_mount() {
    local before victim
    await leading_worker && victim=$(node_of "$(leading_worker)")
    before=$(NAMESPACE=web restarts worker)
    check "the mount of the example's leader is killed" kill_mount "$victim"
    check "the probe's command fails on the dead volume" \
        prints 'not connected' web exec "$(pod_on web client "$victim")" -c zookeeper -- stat --file-system /pact
    NAMESPACE=web check "the leader's container restarts" await has_restarted worker "$before"
    settles
    check "one pod leads" await leading_worker
    check "the node's volume works again" await in_client "$victim" 'touch /pact/after-kill'
}

all_wait_for_data() {
    [[ $(k logs -l app.kubernetes.io/name=pactd -c await-data --tail 1 | grep -c pactfs-restore) == 3 ]]
}

restore_backup() {
    local written
    k apply -f - >/dev/null <<'END'
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
END
    written=$(last_written node1)
    check "backups are scheduled" page backup.schedule
    check "a backup is taken" k wait --for condition=Complete --timeout 5m job/first-backup
    k patch cronjob pactfs-backup -p '{"spec": {"suspend": true}}' >/dev/null
    pactctl create /after-backup x >/dev/null
    web delete -f kubernetes_clients.yaml --ignore-not-found >/dev/null
    check "all volumes are deleted" page 'delete pvc,pod'
    check "the replicas wait, and start no empty cluster" await all_wait_for_data
    check "the probe's command passes in the outage" tree_on node1 stat --file-system teams/web
    check "the backup is restored" page restore=latest
    check "the pods settle after the restore" settles
    web apply -f kubernetes_clients.yaml >/dev/null
    check "the team has all $written files of one client" await has_files node2 node1 "$written"
    check "a later write is gone" prints 'no such' pactctl get /after-backup
    check "one of the example's pods leads again" await leading_worker

    pactctl create /after-restore kept >/dev/null
    check "an upgrade keeps the value restore" upgrade --wait --wait-for-jobs
    lose_volume
    check "the value has undone nothing" prints kept k exec pactfs-pactd-3 -c pactd -- pactctl get /after-restore
}

reinstall() {
    pactctl create /before-uninstall kept >/dev/null
    web delete -f kubernetes_clients.yaml --ignore-not-found >/dev/null
    check "the chart is uninstalled" page 'uninstall pactfs'
    check "no mount is left" await not on node1 grep fuse.pactfs /proc/mounts
    check "nothing can be locked in the mount's place" prints Read-only tree_on node1 flock lock true
    kubectl label --overwrite namespace pactfs pod-security.kubernetes.io/enforce=restricted &>/dev/null
    check "without mounts, the chart is installed in a restricted namespace" \
        helm -n pactfs install pactfs "$CHART" -f pactfs.yaml --set mount.enabled=false --wait
    check "the data has stayed" prints kept pactctl get /before-uninstall
    check "the keys have never changed" test "$(keys)" == "$FIRST_KEYS"
}

# This step needs the backup of restore_backup.
restore_anew() {
    check "the chart is uninstalled again" helm -n pactfs uninstall pactfs
    k delete secret/pactfs-keys pvc/data-pactfs-pactd-{1,2,3} >/dev/null
    check "a new installation with new keys starts from the backup" \
        helm -n pactfs install pactfs "$CHART" -f pactfs.yaml --set mount.enabled=false,backup.claim=backups,restore=latest --wait
    check "the team's files are there" prints held-by-node1 pactctl ls /teams/web
}

: "${STEPS:=use_volume upgrade_programs scale second_release lose_one_volume lose_one_node lose_one_mount restore_backup reinstall
    restore_anew}"
for step in prepare_cluster install_chart $STEPS; do
    echo "# $step begins after $SECONDS s"
    $step
done
finish
