{{/* Takes a job's dictionary, and the weight by which Helm orders the hooks of one event. Without `events`, there is no hook. */}}
{{- define "pactfs.hookAnnotations" -}}
{{- with (first .).events -}}
helm.sh/hook: {{ . }}
helm.sh/hook-weight: {{ last $ | quote }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- end }}

{{/* The metadata of an object that a job needs. The arguments are those of pactfs.hookAnnotations. */}}
{{- define "pactfs.accessMetadata" -}}
{{- $job := first . -}}
metadata:
  name: {{ $job.top.Release.Name }}-{{ $job.name }}
  namespace: {{ quote $job.top.Release.Namespace }}
  {{- with include "pactfs.hookAnnotations" . }}
  annotations: {{- . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* Not empty if the renderer has asked a cluster, as Helm and Argo CD do. Only then are there kinds in the list, and hooks in order. */}}
{{- define "pactfs.runsHooks" -}}
{{ if .Capabilities.APIVersions.Has "batch/v1/Job" }}yes{{ end }}
{{- end }}

{{/*
A job cannot be changed, so its name has a hash of its pod. Helm deletes a hook before it creates one of the same name, which also
ends the job of a failed command. So a hook keeps its name, unless the output goes to kubectl.
*/}}
{{- define "pactfs.jobName" -}}
{{ .top.Release.Name }}-{{ .name }}
{{- if not (and .events (include "pactfs.runsHooks" .top)) -}}
-{{ print .top.Release.Revision (include "pactfs.jobPod" .) | sha256sum | trunc 8 }}
{{- end }}
{{- end }}

{{/* The labels and annotations of a job. */}}
{{- define "pactfs.jobLabels" -}}
{{- $jobs := .top.Values.jobs | default dict }}
{{- $annotations := merge (include "pactfs.hookAnnotations" (list . .weight) | fromYaml) ($jobs.annotations | default dict) }}
{{- include "pactfs.metadata" (list .top (printf "pactfs-%s" .name) $jobs.labels $annotations) }}
{{- end }}

{{/*
A job with its account. It takes the dictionary of pactfs.jobPod, and for a hook also:
  events, weight  as for Helm
  members         The job changes the members, to this list, and only while Helm waits.
*/}}
{{- define "pactfs.job" -}}
{{- $account := printf "%s-%s" .top.Release.Name .name }}
{{- if .members }}
{{- $_ := set . "env" (merge (dict "MEMBERS" .members "PERMIT" $account) .env) }}
{{- $_ := set . "helpers" (append .helpers "check-permit") }}
{{- $_ := set . "rules" (append .rules (list "" "configmaps" "get" $account)) }}
---
# scripts/check-permit looks for this object.
apiVersion: v1
kind: ConfigMap
{{ include "pactfs.accessMetadata" (list . 0) }}
data: { MEMBERS: {{ quote .members }} }
{{- end }}
{{- if .rules }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "pactfs.accessMetadata" (list . 0) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "pactfs.accessMetadata" (list . 0) }}
rules:
  {{- range .rules }}
  - apiGroups: [{{ index . 0 | quote }}]
    resources: [{{ index . 1 }}]
    verbs: [{{ index . 2 }}]
    {{- with slice . 3 }}
    resourceNames: {{ toJson . }}
    {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "pactfs.accessMetadata" (list . 1) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }} }
subjects: [{ kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .top.Release.Namespace }} }]
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "pactfs.jobName" . }}
  namespace: {{ quote .top.Release.Namespace }}
  {{- include "pactfs.jobLabels" . | nindent 2 }}
spec:
  backoffLimit: {{ .retries | default 2 }}
  {{- if .members }}
  activeDeadlineSeconds: 280 # within Helm's default timeout, for a Helm that was killed and has left the permit behind
  {{- else if .events }}
  activeDeadlineSeconds: 3600
  {{- end }}
  {{- if .events }}
  ttlSecondsAfterFinished: 3600
  {{- end }}
  template: {{- include "pactfs.jobPod" . | nindent 4 }}
{{- end }}
