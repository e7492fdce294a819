{{- if not .Values.plainManifests }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" .Release.Name) }}
{{- fail "the release's name must begin with a letter, and have at most 40 letters, digits and hyphens" }}
{{- end }}
{{- $pactd := include "pactfs.pactd" . }}
{{- $members := include "pactfs.members" . }}
{{- $mountAccount := include "pactfs.mountAccount" . }}
{{- $marksFounded := list "" "configmaps" "patch" $pactd }}
{{- $quotas := list }}
{{- range $name, $team := .Values.teams }}
{{- if kindIs "map" $team }}
{{- $quotas = concat $quotas (list $name (dig "quota" "bytes" 0 $team) (dig "quota" "nodes" 0 $team)) }}
{{- end }}
{{- end }}

{{- /* `helm --wait` runs its last hooks only when all pods are ready, or never. What pods and data depend on is therefore no hook. */}}
{{- include "pactfs.job" (dict
  "top" . "name" "init" "script" "set-up" "args" $quotas "retries" 20
  "env" (dict "CONFIG_MAP" $pactd "KEEPS_QUOTAS" "yes") "rules" (list $marksFounded)) }}

{{- $prepare := dict
  "top" . "name" "members" "script" "prepare-upgrade" "events" "pre-upgrade,pre-rollback" "weight" 3 "precedesRelease" true
  "members" $members "env" (dict "SETTINGS" (include "pactfs.settings" .)) "helpers" list "rules" list }}

{{- if $mountAccount }}
{{- $mounts := printf "%s-mount" .Release.Name }}
{{- $outdated := printf "app.kubernetes.io/name=pactd,app.kubernetes.io/instance=%s,pactfs/priority!=%s"
  .Release.Name (include "pactfs.priorityHash" .) }}
{{- $admit := dict
  "top" . "name" "admit" "script" "admit-mounts" "retries" 20
  "env" (dict "MOUNTS" $mounts "MOUNT_ACCOUNT" $mountAccount "OUTDATED_REPLICAS" (urlquery $outdated))
  "rules" (list (list "apps" "daemonsets" "get, patch" $mounts) (list "" "pods" "list") (list "" "serviceaccounts" "create")) }}
{{- include "pactfs.job" $admit }}
{{- $admitJob := include "pactfs.jobName" $admit }}
{{- $_ := merge $prepare.env (dict "MOUNT_ACCOUNT" $mountAccount "ADMIT_JOB" $admitJob) }}
{{- $_ := set $prepare "rules" (list (list "" "serviceaccounts" "delete" $mountAccount) (list "batch" "jobs" "delete" $admitJob)) }}
{{- end }}

{{- /* kubectl starts this job together with the StatefulSet, and would not create a deleted one again. */}}
{{- if include "pactfs.runsHooks" . }}
{{- $claims := list }}
{{- range until 7 }}
{{- $claims = append $claims (printf "data-%s-%d" $pactd (add1 .)) }}
{{- end }}
{{- $_ := merge $prepare.env (dict "REPLICAS" $pactd "CLAIMS" (join " " $claims)) }}
{{- $_ := set $prepare "helpers" (list "discard-replicas") }}
{{- $_ := set $prepare "rules" (concat $prepare.rules (list
  (list "apps" "statefulsets" "get, delete" $pactd) (concat (list "" "persistentvolumeclaims" "get, delete") $claims))) }}
{{- end }}

{{- /*
A template cannot derive mount.key, and without `lookup` it would make new keys each time. This hook comes first in every command,
so a command with a wrong image stops before any job could change the members.
*/}}
{{- $createsKeys := not .Values.existingKeys }}
{{- include "pactfs.job" (dict
  "top" . "name" "keys" "script" "ensure-keys" "events" "pre-install,pre-upgrade,pre-rollback" "weight" 2 "precedesRelease" true
  "env" (dict "SECRET" (include "pactfs.keys" . | trimAll "\"") "CREATES_KEYS" $createsKeys "REPLICAS_URL" (printf "http://%s:7381/ready" $pactd))
  "rules" (ternary (list (list "" "secrets" "create")) list $createsKeys)) }}

{{- include "pactfs.job" $prepare }}

{{- include "pactfs.job" (dict
  "top" . "name" "setup" "script" "finish-upgrade" "args" $quotas "events" "post-install,post-upgrade,post-rollback" "weight" 2
  "members" $members "env" (dict "CONFIG_MAP" $pactd) "helpers" (list "set-up") "rules" (list $marksFounded)) }}
{{- end }}
