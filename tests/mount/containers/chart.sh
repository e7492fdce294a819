#!/bin/bash
# Helm lints and renders the chart, the schema refuses wrong values, and examples/kubernetes agrees with the chart. The chart's
# scripts guard an upgrade of real replicas, and restore a backup. kubernetes_chart.sh runs the chart on a cluster.
# shellcheck disable=SC2016  # jq has variables of its own
. "$(dirname "$0")/../support/lib.sh"
cd "$(dirname "$0")/../../.." || exit 1
CHART=$PWD/examples/helm/pactfs

if directory=$(tests/mount/support/install_helm); then
    PATH=$directory:$PATH
elif ! installed helm; then
    [[ ! ${CI:-} ]] || fail "Helm cannot be installed; that needs micromamba or Go"
    skip
fi
export KUBECONFIG=/dev/null

as_json() { python3 -c 'import json, sys, yaml; json.dump([each for each in yaml.load_all(sys.stdin, yaml.CSafeLoader) if each], sys.stdout)'; }
template() { helm template --kube-version 1.34.0 --namespace "$1" "$2" "$CHART" "${@:3}"; } # NAMESPACE RELEASE OPTION...
render() { template "${@:2}" | as_json >"$WORK/$1" || fail "the values $1 cannot be rendered"; }  # FILE NAMESPACE RELEASE OPTION...
holds() { jq -e "def of(\$kind): .[] | select(.kind == \$kind); $2" "$WORK/$1"; }                 # FILE CONDITION
agree() { diff <(holds "$1" "$3" | jq -S .) <(holds "$2" "$3" | jq -S .) && holds "$1" "$3"; }    # FILE FILE FILTER
refuses() { local said && ! said=$(template a b --set "$2" 2>&1) && grep -F "$1" <<<"$said"; }    # TEXT VALUE

cat >"$WORK/all.yaml" <<'END'
image: {pullSecrets: [registry]}
replicas: 5
replica: {storageClass: fast, spread: required, filesSecret: jaas, nodeSelector: {disk: ssd}, options: {snapshot-every: 1000000}}
mount: {options: [session_timeout=30s]}
teams: {web: {quota: {bytes: 64Mi, nodes: 2000000}}, "123": {}, gone: null}
zookeeper: {plain: false, tls: {secret: tls}}
metrics: {serviceMonitor: {enabled: true}, textfileDirectory: /var/lib/metrics}
backup: {claim: backups, schedule: "@daily"}
restore: latest
END
all=(--values "$WORK/all.yaml")
check "the defaults pass the linter" helm lint --strict "$CHART"
check "all features pass the linter" helm lint --strict "$CHART" "${all[@]}"
version=$("$PACT_BIN/pactctl" --version)
check "the chart has the programs' version" test "$(grep -cxE "(version|appVersion): ${version#* }" "$CHART/Chart.yaml")" == 2

check "four replicas are refused" refuses replicas replicas=4
check "a misspelt value is refused" refuses enable mount.enable=false
check "a team's name is no path" refuses a/b teams.a/b.namespace=a
check "a quota needs a size" refuses bytes teams.web.quota.bytes=much
check "the chart's own options of pactd are refused" refuses ensemble replica.options.ensemble=x
check "a restore needs the backups' claim" refuses backup.claim restore=latest
check "a label that selectors use is refused" refuses app.kubernetes.io/name 'replica.podLabels.app\.kubernetes\.io/name=x'

echo "# ZooKeeper's ports beside teams"
with_team() { template a b --set-json 'teams={"web": {}}' "$@" >/dev/null; }
opens() { local said && ! said=$(with_team "${@:2}" 2>&1) && grep -F "$1" <<<"$said"; } # TEXT OPTION...
peer() { echo "--set-json=zookeeper.clients=[{\"namespaceSelector\": $1, \"podSelector\": {\"matchLabels\": {\"a\": \"b\"}}}]"; }
check "the default peer is refused" opens 'port 2181: set zookeeper.plain to false'
check "also in an upgrade" opens zookeeper.clients --is-upgrade
for selector in '{}' '{"matchLabels": {}}'; do check "so is another label in the namespaces $selector" opens 2181 "$(peer "$selector")"; done
check "and TLS without certificates" opens 'port 2281' --set zookeeper.plain=false,zookeeper.tls.secret=a,zookeeper.tls.clientCertificates=false
check "named namespaces pass" with_team "$(peer '{"matchLabels": {"trusted": "yes"}}')"
for value in zookeeper.plain=false replica.options.zookeeper-require-auth=yes; do check "so does $value" with_team --set $value; done
check "and a removed team" template a b --set-json 'teams={"web": null}'
check "and the manual's values" template a b --values <(example kubernetes.md 'repository:')

render all a-b c "${all[@]}"
render again a-b c "${all[@]}" --is-upgrade
check "an upgrade renders the same objects" cmp "$WORK/all" "$WORK/again"
check "the quotas reach the job" holds all 'any(of("Job").spec.template.spec.containers[].args; . == ["123", "0", "0", "web", "64Mi", "2000000"])'
check "each team has a claim" holds all '[of("PersistentVolumeClaim").metadata | .namespace, .name] == ["123", "c-123", "web", "c-web"]'
check "only the port with TLS is open" holds all '[.. | numbers | select(IN(2181, 2281))] | unique == [2281]'
render three a-b c "${all[@]}" --set replicas=3,restore=
check "scaling and restoring replace no pod" agree all three 'of("StatefulSet", "DaemonSet").spec.template'

render noise a-b c "${all[@]}" --set replica.options.min-protocol=3,clientMinProtocol=3
check "the settings that 1.8.0 asks for are accepted" holds noise 'any(of("StatefulSet"); true)'

check "no two objects have one name" holds all 'map([.kind, .metadata.namespace, .metadata.name]) | length == (unique | length)'
check "a job that changes the members ends before Helm's default timeout" \
    holds all '[of("Job").spec | select(tostring | contains("pactctl member set")).activeDeadlineSeconds] == [280, 280]'
check "mounts and replicas have the chart's class" \
    holds all '[of("DaemonSet", "StatefulSet").spec.template.spec.priorityClassName, of("PriorityClass").metadata.name] | unique | length == 1'
render other-image a-b c "${all[@]}" --set image.tag=other
check "for kubectl, another image renames each job" not grep -Fxf <(holds all 'of("Job").metadata.name') <(holds other-image 'of("Job").metadata.name')
check "for kubectl, no job may delete the replicas" holds all 'all(of("Role").rules[].resources[]; . != "statefulsets")'
render for-helm a-b c --api-versions batch/v1/Job
check "for Helm, the hooks keep their names" \
    holds for-helm '[of("Job").metadata | select(.annotations["helm.sh/hook"]).name] | sort == ["c-keys", "c-members", "c-setup"]'

cat >"$WORK/usual.yaml" <<'END'
global: {imageRegistry: "mirror.example:5000", imagePullSecrets: [first, {name: second}, registry]}
image: {repository: registry.example.com/tools/pactfs, tag: new}
replica:
  priorityClassName: high
  podLabels: &added {added: "yes"}
  podAnnotations: *added
  podSecurityContext: {runAsUser: null, fsGroup: 5}
  securityContext: {readOnlyRootFilesystem: false}
  affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: []}}
  topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
mount: {podLabels: *added, podAnnotations: *added, nodeSelector: {pool: web}}
jobs: {labels: *added, annotations: *added, podLabels: *added, podAnnotations: *added}
zookeeper: {service: {type: NodePort, annotations: *added}}
END
render usual a b "${all[@]}" --values "$WORK/usual.yaml"
pods='.. | objects | select(.spec?.containers?)'
restricted="$pods | .spec | select(.hostPID | not)"
check "each image comes from the global registry" holds usual '[.. | .image? | strings] | unique == ["mirror.example:5000/tools/pactfs:new"]'
check "each pod has all pull secrets" holds usual "all($pods; [.spec.imagePullSecrets[].name] == [\"first\", \"second\", \"registry\"])"
check "each pod and job has the labels and annotations" \
    holds usual "all(($pods), of(\"Job\"), of(\"CronJob\").spec.jobTemplate; .metadata | .labels.added and .annotations.added)"
check "the security context is changed field by field" holds usual "all($restricted;
    (.securityContext | .runAsNonRoot and .fsGroup == 5 and (has(\"runAsUser\") | not)) and
    all(.containers[], .initContainers[]?; .securityContext | .readOnlyRootFilesystem == false and .capabilities))"
check "replicas and jobs have the node affinity" holds usual "all($restricted; .affinity.nodeAffinity)"
check "the replicas are still spread, by their own labels" holds usual 'of("StatefulSet").spec | .selector as $selector | .template.spec |
    .affinity.podAntiAffinity and .topologySpreadConstraints[0].labelSelector == $selector'
check "the mounts get the replicas' class" holds usual '[of("DaemonSet", "StatefulSet").spec.template.spec.priorityClassName] == ["high", "high"]'
check "mounts run only on Linux" holds usual 'of("DaemonSet").spec.template.spec.nodeSelector == {pool: "web", "kubernetes.io/os": "linux"}'
check "the Service has its type and annotations" holds usual 'any(of("Service"); .spec.type == "NodePort" and .metadata.annotations.added)'

# With --reuse-values, an upgrade has the defaults of the earlier chart.
cp -r "$CHART" "$WORK/chart"
if git show "$(<tests/released/last)":examples/helm/pactfs/values.yaml >"$WORK/chart/values.yaml" 2>/dev/null; then
    CHART=$WORK/chart render reused a-b c "${all[@]}"
    check "the values of the last release give the same pods" agree all reused 'of("StatefulSet", "DaemonSet", "CronJob")'
else
    leave_out "this clone lacks the chart of the last release"
fi

render same-name other c "${all[@]}"
render same-letters a b-c "${all[@]}"
render same-namespace a-b d "${all[@]}"
for release in all same-{name,letters,namespace}; do
    holds "$release" '.[] | select(.kind != "PersistentVolumeClaim") | "\(.kind) \(.metadata.namespace) \(.metadata.name)", (.. | .hostPath?.path | strings)'
done | sort | uniq -d >"$WORK/shared"
check "releases share only the node exporter's directory" diff - "$WORK/shared" <<<'"/var/lib/metrics"'
render small a b --set mount.enabled=false,existingKeys=mine,teams.web.namespace=web
check "without mounts, everything is in the namespace" holds small 'all(.metadata.namespace == "a")'
check "existing keys are used" holds small '[.. | .secretName? | strings] | unique == ["mine"]'

cp -r examples/kubernetes "$WORK"
check "the plain manifests are rendered" examples/helm/plain-manifests "$WORK/kubernetes"
check "examples/kubernetes agrees with the chart" diff -r examples/kubernetes "$WORK/kubernetes"
if git archive ff5f721e examples/kubernetes 2>/dev/null | tar -x -C "$WORK" 2>/dev/null; then
    sed -s '1i ---' "$WORK"/examples/kubernetes/*.yaml | as_json >"$WORK/released"
    sed -s '1i ---' examples/kubernetes/*.yaml | as_json >"$WORK/plain"
    check "the names, volumes and immutable fields of 1.4.0 stay" agree released plain 'map(select(.kind != "ConfigMap") |
        [.kind, .metadata.name, .value, (.spec | .selector, .clusterIP, .serviceName, .podManagementPolicy, .volumeClaimTemplates,
        .template.spec.volumes)]) | sort'
else
    leave_out "this clone lacks the manifests of 1.4.0"
fi

# --- the scripts ---

cd "$WORK" || exit 1
KEYS=$WORK/keys PATH=$PACT_BIN:$PATH
pactctl keygen "$KEYS" >/dev/null
start_ensemble 3 --silence 1000
BACKUP_SERVER=127.0.0.1:$(free_ports 1)
export BACKUP_SERVER PACTFS_SERVERS=$SERVERS PACTFS_KEY=$KEYS/replica.key

# The pods of a node share /mnt and /run/pactfs. This function runs the container's command with the rendered options.
start_mount_pod() { # NAME
    local container='of("DaemonSet").spec.template.spec.containers[0]' script options
    script=$(holds readers "$container.args[0]" | jq -r .) options=$(holds readers "$container.env[1].value" | jq -r .)
    options=${options/\/run\/ready/$WORK/$1.ready}
    OPTIONS=${options/\/etc\/pactfs/$KEYS} sh -c "${script//\/mnt/$WORK/node}" &>"$1.log" &
    eventually test -e "$1.ready"
}
example kubernetes.md 'ro, versions' >readers.yaml
render readers a b --values readers.yaml
{ ctl mkdir /teams /teams/web && ctl create /teams/web/page old; } >/dev/null
mkdir node volume
check "a mount for readers starts with the manual's values" start_mount_pod first
first_pod=$!
mount --bind node/pact/teams/web volume
exec {page}<volume/page
ctl set /teams/web/page newer >/dev/null
check "a volume shows a new version" eventually grep -x newer volume/page
check "the pod of an upgrade takes that mount over" start_mount_pod second
second_pod=$!
check "an open file keeps its size and its content" test "$(stat -Lc %s /dev/fd/$page) $(cat <&$page)" == '3 old'
check "the probe passes" stat -f volume
check "the volume takes no write" not touch volume/new
exec {page}<&-
umount volume
kill $first_pod $second_pod
for pod in $first_pod $second_pod; do check "a mount's pod ends" wait "$pod"; done
umount node/pact # This is the placeholder.
ctl rm -r /teams

await_data() { # I
    FOUNDED=yes PACTD_ENSEMBLE=$ENSEMBLE PACTD_DATA=$WORK/data-$1 PACTD_CONFIG=$WORK/$1.conf timeout 120 "$CHART/scripts/await-data"
}
serve_backup() { timeout 120 "$CHART/scripts/serve-backup" backups "$1"; }
prepare_upgrade() { # SETTINGS [MEMBERS]
    SETTINGS=$1 INSTALLED_SETTINGS=old MEMBERS=${2:-$ENSEMBLE} PACTD_ENSEMBLE=$ENSEMBLE "$CHART/scripts/prepare-upgrade"
}
ensure_keys() { # VARIABLE=VALUE...
    env SECRET=keys CREATES_KEYS=true PACTFS_KEY=missing REPLICAS_URL="file://$WORK/missing" CALL_API='cat >secret.json' "$@" \
        "$CHART/scripts/ensure-keys"
}
tolerates() { ctl --json health | jq -e ".healthy and .failure_tolerance == $1"; }

mkdir job
cd job || exit 1
check "a founded cluster with its keys passes" ensure_keys FOUNDED=yes PACTFS_KEY="$PACTFS_KEY"
check "a founded cluster without its keys fails" not ensure_keys FOUNDED=yes
check "the user's Secret may come later" ensure_keys CREATES_KEYS=false
check "no keys have been made so far" not test -e secret.json
check "a new release gets keys" ensure_keys
check "the Secret has both keys" jq -e '.data | map_values(length > 0) == {"replica.key": true, "mount.key": true}' secret.json
cd .. || exit 1

CHECK_PERMIT=false check "a job that Helm has given up fails" not prepare_upgrade old "${ENSEMBLE%%,*}"
check "that job has removed no member" tolerates 1

mkdir backups
{ ctl create /first x && ctl backup --retain 2 backups && ctl create /second x && ctl backup 'backups/a copy'; } >/dev/null
ctl create /third x >/dev/null
check "a running ensemble needs no backup" serve_backup missing
check "an empty replica may join a leader" await_data 4
check "that replica restores nothing" diff /dev/null 4.conf
stop_replica 1
eventually tolerates 0
check "no replica may restart while the first is down" not prepare_upgrade new
stop_replica 3
cp 'backups/a copy' data-3/contradicted-100000005
start_replica 3 --silence 1000
eventually eval 'ctl --json health | jq -e ".healthy and .last_copies[0].id == 3"'
check "  also if the last replica keeps a backup of lost writes" not prepare_upgrade new
check "other values may change meanwhile" prepare_upgrade old
start_replica 1 --silence 1000
eventually tolerates 1
stop_replica 3
eventually tolerates 0
check "an upgrade that has stopped the last replica may be rolled back" prepare_upgrade new
stop_ensemble
PACTFS_SERVERS=${SERVERS%%,*} # pactctl waits some seconds for each stopped server.
check "a replica with data needs no leader" await_data 1
check "an upgrade with the same members needs no leader" prepare_upgrade new

rm -r data-? "$KEYS"
pactctl keygen "$KEYS" >/dev/null
for i in 1 2 3; do
    await_data $i &>await-$i.log &
    waiters[i]=$!
done
check "an empty replica waits for a backup" eventually grep -q 'has no data' await-1.log
check "a missing backup fails the job" not serve_backup missing
serve_backup latest &>serve.log &
server=$!
for i in 1 2 3; do check "replica $i gets the backup" wait "${waiters[i]}"; done
for i in 1 2 3; do start_replica $i --config "$WORK/$i.conf"; done
check "the job ends when the ensemble has a leader" wait $server
check "the tree is that of the latest backup" test "$(ctl ls / | paste -s)" == $'first\tsecond'
stop_ensemble
finish
