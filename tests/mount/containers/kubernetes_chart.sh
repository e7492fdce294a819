#!/bin/bash
# The Helm chart and the commands of docs/kubernetes.md work on a real cluster with three nodes. Restricted pods write, watch, hold
# locks and keep ZooKeeper sessions through upgrades, rollbacks and changes of members. Then a mount, a node and all volumes are lost.
# The first installation has the chart and the programs of the last release, and is upgraded on full nodes. Commands fail, and are
# corrected. PACT_EARLIER_BIN names other programs to install first.
# STEPS="NAME …" chooses the steps after the installation.
# Label: soak
# shellcheck disable=SC2016,SC2317  # the pods' shells expand what they are given, and the steps are called by name
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/containers/kubernetes.common
. "$(dirname "$0")/kubernetes.common"

CHART=examples/helm/pactfs RELEASE=$(<"$SOURCES/tests/released/last")

web() { kubectl -n web "$@"; }
upgrade() { helm -n "$NAMESPACE" upgrade pactfs "$CHART" --reuse-values "$@"; }
revision() { helm -n pactfs get metadata pactfs -o json | jq .revision; }
pactctl() { k exec service/pactfs-zookeeper -c pactd -- pactctl "$@"; }
keys() { k get secret pactfs-keys -o 'jsonpath={.data}'; }
pod_ids() { k get pods -o 'jsonpath={.items[*].metadata.uid}' "$@"; }
pod_on() { kubectl -n "$1" get pod -l "app.kubernetes.io/name=$2" --field-selector "spec.nodeName=$3" -o name; } # NAMESPACE NAME NODE
tree_on() { on "$1" env -C "/var/lib/pactfs.$NAMESPACE.pactfs/pact" "${@:2}"; }
has_running() { [[ $(k get pods -l app.kubernetes.io/name=pactd --field-selector status.phase=Running -o name | wc -l) == "$1" ]]; }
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

last_words() { web logs -l pactfs-zookeeper-client --all-containers --previous --ignore-errors --prefix --tail 3; }

is_undisturbed() {
    await all_see_beyond $(($(lowest_seen) + 5)) && client_state | diff "$WORK/client-state" - && return
    last_words
    client_state >"$WORK/client-state"
    false
}
nobody_notices() { check "the pods settle after $1" settles && check "no client notices $1" is_undisturbed; }

# Prints the example's pod that leads, and fails unless there is exactly one.
leading_worker() {
    local lines
    lines=$(web logs -l app.kubernetes.io/name=worker -c worker --prefix --tail 1 | grep leading) &&
        [[ $(wc -l <<<"$lines") == 1 ]] && cut -d / -f 2 <<<"$lines"
}
node_of() { web get pod "$1" -o 'jsonpath={.spec.nodeName}'; }

# --- obstacles ---

free_mebibytes() { # NODE
    kubectl get "node/$1" -o json | jq --slurpfile pods <(kubectl get pods -A --field-selector "spec.nodeName=$1,status.phase=Running" -o json) '
        def mebibytes: capture("(?<count>[0-9]+)(?<unit>.*)") | (.count | tonumber) * {Ki: (1 / 1024), Mi: 1, Gi: 1024}[.unit];
        [(.status.allocatable.memory | mebibytes), -($pods[].items[].spec.containers[].resources.requests.memory // empty | mebibytes)] |
        add | floor'
}

# Leaves room for jobs, but not for a mount. The scheduler prefers a pod without a class to the ballast as its victim.
fill_nodes() {
    local name
    kubectl create priorityclass ballast --value 1000 --preemption-policy Never >/dev/null
    for name in "${NODES[@]}"; do
        kubectl apply -f - >/dev/null <<END
apiVersion: apps/v1
kind: Deployment
metadata: {name: ballast-$name, labels: &labels {ballast: $name}}
spec:
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      priorityClassName: ballast
      nodeSelector: {kubernetes.io/hostname: $name}
      terminationGracePeriodSeconds: 1
      containers: [{name: sleep, image: "debian:bookworm-slim", resources: {requests: {memory: $(($(free_mebibytes "$name") - 100))Mi}}}]
END
    done
    settles
    kubectl delete events -A --field-selector reason=Preempted >/dev/null
}
empty_nodes() { kubectl delete deployment -l ballast --cascade=foreground && kubectl delete priorityclass ballast; } >/dev/null

# Prints the names of the evicted pods, up to their first hyphen.
evicted() { kubectl get events -A --field-selector reason=Preempted -o json | jq -r '[.items[].involvedObject.name | sub("-.*"; "")] | unique[]'; }

# No pod of this job can be scheduled until release_job.
hold_job() {
    kubectl apply -f - >/dev/null <<END
apiVersion: v1
kind: Pod
metadata: {name: obstacle}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: sleep, image: "debian:bookworm-slim"}]
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/os, namespaces: [$NAMESPACE], labelSelector: {matchLabels: {app.kubernetes.io/name: pactfs-$1}}}
END
    kubectl wait --for condition=PodScheduled pod/obstacle >/dev/null
}
release_job() { kubectl delete pod obstacle >/dev/null; }
pod_of_job() { k get pod -l "app.kubernetes.io/name=pactfs-$1" -o 'jsonpath={.items[0].metadata.name}'; }

# The scheduler would look at the pod again only after five minutes.
schedule_job() {
    k create -f - <<<"apiVersion: v1
kind: Binding
metadata: {name: $(pod_of_job "$1")}
target: {kind: Node, name: node1}"
}

# The job has ended, or its pod cannot start because Helm has deleted the account.
job_has_tried() {
    k get events --field-selector "involvedObject.name=$(pod_of_job "$1")" | grep 'serviceaccounts .* not found' && return
    k get job "pactfs-$1" -o 'jsonpath={.status.conditions[*].type}' | grep -E 'Complete|Failed'
}

# --- the steps ---

prepare_cluster() {
    local earlier
    earlier=${PACT_EARLIER_BIN:-$("$SOURCES/tests/released/build" "$RELEASE")} || skip "the last release cannot be built"
    debian_tar busybox bookworm --variant=extract --include=busybox-static
    start_cluster 3
    load_programs local "$earlier"
    load_programs next "$PACT_BIN"
    ln -sr "$CACHE/busybox.tar" "$SHARE"
    load_image busybox:musl '{}' busybox.tar || fail "BusyBox's image cannot be loaded"
    example kubernetes.md 'repository:' | sed 's/name: kafka/name: web/' >"$SHARE/pactfs.yaml"
    cp "$SOURCES"/tests/mount/containers/kubernetes_clients.* "$SHARE"
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pactfs-zookeeper.pactfs -keyout "$SHARE/tls.key" -out "$SHARE/tls.crt" 2>/dev/null
    cp "$SHARE/tls.crt" "$SHARE/ca.crt"
}

install_chart() {
    rm -r "${SHARE:?}/$CHART"
    git -C "$SOURCES" archive "$RELEASE" "$CHART" | tar -x -C "$SHARE"
    check "the chart of the last release is installed" page 'install pactfs' || finish
    FIRST_KEYS=$(keys)
    check "no replica has restarted" test "$(restarts pactd)" == '0 0 0'
    check "TLS is switched on" page zookeeper-tls
    rm -r "${SHARE:?}/$CHART"
    cp -r "$SOURCES/$CHART" "$SHARE/$CHART"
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

has_newest_state_version() { pactctl --json status | jq -e '.state_version == .members[0].state_version_max'; }

upgrade_programs() {
    local began longest leader pin
    leader=$(leading_worker)
    pin="--set replica.options.state-version=$(pactctl --json status | jq .state_version)"
    fill_nodes
    check "the chart and the image are upgraded on full nodes" on control bash -ec "$(example kubernetes.md image.tag=next) $pin"
    nobody_notices "the upgrade"
    check "only the ballast has made room" test "$(evicted)" == ballast
    empty_nodes
    check "the new program serves each mount" runs_programs_of next
    check "the upgrade is rolled back" helm -n pactfs rollback pactfs --wait
    nobody_notices "the rollback"
    check "the old program serves each mount" runs_programs_of local

    fill_nodes
    check "the upgrade is repeated with the values of the last release" upgrade --set image.tag=next --wait
    nobody_notices "the second upgrade"
    check "without the pin, the state version is the newest" await has_newest_state_version
    check "replicas and mounts restart together" upgrade --set 'replica.podAnnotations.round=two,mount.podAnnotations.round=two' --wait
    nobody_notices "the third upgrade"
    check "again only the ballast has made room" test "$(evicted)" == ballast
    empty_nodes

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

correct_upgrades() {
    local job good
    good=$(revision)
    check "an upgrade to one replica fails without its image" not upgrade --set replicas=1,image.tag=late --timeout 15s
    load_programs late "$PACT_BIN"
    check "its job runs when the image has come" await job_has_tried keys
    check "no job for the members has been created" not k get job pactfs-members

    hold_job members
    check "an upgrade to one replica fails while its job waits" prints pactfs-members upgrade --set replicas=1 --timeout 30s
    release_job
    check "the job gets a node afterwards" schedule_job members
    check "the job tries to run" await job_has_tried members
    check "all three members have stayed" has_members 3 1
    check "the corrected upgrade succeeds" upgrade --set replicas=3 --wait

    for job in keys members setup; do
        hold_job "$job"
        check "a rollback fails at the job $job" prints "pactfs-$job" helm -n pactfs rollback pactfs "$good" --timeout 30s
        release_job
        check "that rollback can be repeated" helm -n pactfs rollback pactfs "$good" --wait
    done

    k get secret pactfs-keys -o yaml >"$WORK/keys.yaml"
    k delete secret pactfs-keys >/dev/null
    check "an upgrade fails without the Secret" not upgrade
    check "the job says so" prints 'pactfs-keys is missing' k logs job/pactfs-keys
    check "no keys have been made" not keys
    k create -f - <"$WORK/keys.yaml" >/dev/null

    check "an upgrade with a misspelt option fails" not upgrade --set replica.options.silence=lang --wait --timeout 40s
    check "the corrected option is accepted" upgrade --set replica.options.silence=1000 --wait
    nobody_notices "the failed commands"
}

# The release is that of an application, which has the chart as a dependency.
correct_installation() {
    local NAMESPACE=shop
    local install=(helm -n shop upgrade --install pactfs shop --wait --set 'pactfs.image.tag=next,pactfs.teams.web.namespace=shop,pactfs.zookeeper.plain=false')
    mkdir -p "$SHARE"/shop/{charts,templates}
    cp -r "$SOURCES/$CHART" "$SHARE/shop/charts"
    cp "$SOURCES/examples/helm/worker.yaml" "$SHARE/shop/templates"
    printf '%s\n' 'apiVersion: v2' 'name: shop' 'version: 1.0.0' >"$SHARE/shop/Chart.yaml"
    kubectl create namespace shop >/dev/null

    check "an installation with a wrong tag fails" not "${install[@]}" --set pactfs.image.tag=wrong --timeout 15s
    check "an installation with a wrong class of storage fails" not "${install[@]}" --set pactfs.replica.storageClass=wrong --timeout 30s
    check "an installation with more replicas than nodes fails" \
        not "${install[@]}" --set pactfs.replicas=5,pactfs.replica.spread=required --timeout 45s
    check "three of its replicas run" await has_running 3
    check "an installation fails whose mounts never start" not "${install[@]}" --set 'pactfs.mount.options={wrong}' --timeout 45s
    check "its cluster is marked as founded" await prints yes k get configmap pactfs-pactd -o 'jsonpath={.data.FOUNDED}'
    check "the corrected installation starts the application" "${install[@]}"
    check "no job of a failed command is left" settles
    check "the release is uninstalled" helm -n shop uninstall pactfs --cascade foreground --wait
    kubectl delete namespace shop >/dev/null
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

render_staging() { # TAG
    helm -n staging template pactfs "$CHART" -f pactfs.yaml \
        --set "image.tag=$1,replicas=1,teams.web.namespace=staging,mount.nodeSelector.staging=here" >"$SHARE/staging.yaml"
}

# The second release is rendered without access to the cluster, and applied twice. Its mounts begin on one node.
second_release() {
    local NAMESPACE=staging keys
    kubectl create namespace staging >/dev/null
    kubectl label node node1 staging=here >/dev/null
    render_staging local
    check "a second release with the same name shares no object" kubectl create --save-config -f staging.yaml
    check "its jobs succeed" k wait --for condition=Complete --timeout 5m job --all
    check "the second release has a tree of its own" await tree_on node1 test -d teams/web -a ! -e teams/web/load
    keys=$(keys)
    check "the second release has keys of its own" test "$keys" != "$FIRST_KEYS"
    render_staging next
    check "another image is applied" kubectl apply -f staging.yaml
    check "the new jobs succeed" k wait --for condition=Complete --timeout 5m job --all
    check "the keys stay" test "$(keys)" == "$keys"
    check "the pods get that image" settles

    fill_nodes
    kubectl label node node2 staging=here >/dev/null
    check "a full node gets its first mount" await tree_on node2 test -d teams/web
    check "only the ballast has made room for that mount" test "$(evicted)" == ballast
    check "the second release is deleted" kubectl delete -f staging.yaml
    empty_nodes
    NAMESPACE=pactfs nobody_notices "the second release"
}

lose_volume() {
    check "a replica's volume is deleted" k delete pvc/data-pactfs-pactd-3 pod/pactfs-pactd-3
    settles
    check "the replica votes with a new volume" await has_members 3 1
}

lose_one_volume() { lose_volume && nobody_notices "the lost volume"; }

has_other_leader() { local now && now=$(tree_on "$1" cat teams/web/leader) && [[ $now && $now != "$2" ]]; } # NODE POD

no_restart_beside() { # NODE
    last_words
    [[ $(web get pods -l app.kubernetes.io/name=client --field-selector "spec.nodeName!=$1" -o 'jsonpath={..restartCount}') == '0 0 0 0' ]]
}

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
    check "the other nodes' clients have noticed nothing" no_restart_beside "$victim"
}

lose_one_mount() {
    local before victim
    example kubernetes.md copy-stat >"$SHARE/probe.yaml"
    check "the example gets the probe with BusyBox" web patch deployment worker --patch-file probe.yaml
    settles
    await leading_worker && victim=$(node_of "$(leading_worker)")
    before=$(NAMESPACE=web restarts worker)
    check "the mount of the example's leader is killed" kill_mount "$victim"
    check "the probe's command fails on the dead volume" \
        prints 'not connected' web exec "$(pod_on web client "$victim")" -c zookeeper -- stat -f /pact
    NAMESPACE=web check "the leader's container restarts" await has_restarted worker "$before"
    settles
    check "one pod leads" await leading_worker
    check "the node's volume works again" await in_client "$victim" 'touch /pact/after-kill'
}

wait_for_data() { # COUNT
    [[ $(k logs -l app.kubernetes.io/name=pactd -c await-data --tail -1 | grep -c 'has no data') == "$1" ]]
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
    pactctl create /after-backup kept >/dev/null
    web delete -f kubernetes_clients.yaml --ignore-not-found >/dev/null
    await k exec pactfs-pactd-1 -c pactd -- pactctl get /after-backup
    k delete {pvc/data-,pod/}pactfs-pactd-{2,3} >/dev/null
    check "two replicas without volumes wait" await wait_for_data 2
    check "the survivor's data is saved" page 'backup --stale'
    check "the file is copied into the claim" page backups.yaml
    check "all volumes are deleted" page 'delete pvc,pod'
    check "the replicas wait, and start no empty cluster" await wait_for_data 3
    check "the probe's command passes in the outage" tree_on node1 stat -f teams/web
    check "the survivor's backup is restored" prints 'Restoring /backups/survivor.backup' page restore=latest
    check "the mounts are replaced, and the value is removed" page 'restore= '
    check "the pods settle after the restore" settles
    web apply -f kubernetes_clients.yaml >/dev/null
    check "the team has all $written files of one client" await has_files node2 node1 "$written"
    check "a write after the scheduled backup is there" prints kept pactctl get /after-backup
    check "one of the example's pods leads again" await leading_worker

    pactctl create /after-restore kept >/dev/null
    check "an upgrade has the value restore again" upgrade --set restore=latest --wait --wait-for-jobs
    lose_volume
    check "the value has undone nothing" prints kept k exec pactfs-pactd-3 -c pactd -- pactctl get /after-restore
}

replace_claim() {
    web delete -f kubernetes_clients.yaml -f examples/helm/worker.yaml --ignore-not-found >/dev/null
    check "the team's claim is deleted" web delete pvc pactfs-web
    check "the claim is replaced" page 'get pv'
    check "the example starts with the new claim" page 'rollout status'
    check "the team's files have stayed" web exec deployment/worker -- test -e /pact/held-by-node1
}

reinstall() {
    pactctl create /before-uninstall kept >/dev/null
    web delete -f kubernetes_clients.yaml --ignore-not-found >/dev/null
    check "the chart is uninstalled" page 'uninstall pactfs'
    check "no mount is left" await not on node1 grep fuse.pactfs /proc/mounts
    check "nothing can be locked in the mount's place" prints Read-only tree_on node1 flock lock true
    kubectl label --overwrite namespace pactfs pod-security.kubernetes.io/enforce=restricted &>/dev/null
    check "without mounts, the chart is installed in a restricted namespace" \
        helm -n pactfs install pactfs "$CHART" -f pactfs.yaml --set image.tag=next,mount.enabled=false --wait
    check "the data has stayed" prints kept pactctl get /before-uninstall
    check "the keys have never changed" test "$(keys)" == "$FIRST_KEYS"
}

# This step needs the backup of restore_backup.
restore_anew() {
    check "the chart is uninstalled again" helm -n pactfs uninstall pactfs
    k delete secret/pactfs-keys pvc/data-pactfs-pactd-{1,2,3} >/dev/null
    check "a new installation with new keys starts from the backup" \
        helm -n pactfs install pactfs "$CHART" -f pactfs.yaml --set image.tag=next,mount.enabled=false,backup.claim=backups,restore=latest --wait
    check "the team's files are there" prints held-by-node1 pactctl ls /teams/web
}

serve_readers() {
    check "the chart is uninstalled for the last time" helm -n pactfs uninstall pactfs
    check "its mounts end" await not on node1 grep fuse.pactfs /proc/mounts
    kubectl label --overwrite namespace pactfs pod-security.kubernetes.io/enforce=privileged &>/dev/null
    example kubernetes.md 'ro, versions' >>"$SHARE/pactfs.yaml"
    check "the chart is installed for readers" helm -n pactfs install pactfs "$CHART" -f pactfs.yaml --set image.tag=next --wait
    check "pactctl publishes a file" page /teams/web/greeting
    check "a node reads the file" await prints hello tree_on node2 cat teams/web/greeting
    check "the nodes' mounts are read-only" prints Read-only tree_on node2 touch teams/web/new
    k rollout restart daemonset/pactfs-mount >/dev/null
    check "new pods take those mounts over" k rollout status --timeout 5m daemonset/pactfs-mount
    check "the node still reads the file" prints hello tree_on node2 cat teams/web/greeting
}

: "${STEPS:=use_volume upgrade_programs correct_upgrades correct_installation scale second_release lose_one_volume lose_one_node
    lose_one_mount restore_backup replace_claim reinstall restore_anew serve_readers}"
for step in prepare_cluster install_chart $STEPS; do
    echo "# $step begins after $SECONDS s"
    $step
done
finish
