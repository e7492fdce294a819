{{/* Takes a hook's dictionary, and the weight by which Helm orders the hooks of one event. */}}
{{- define "pactfs.hookMetadata" -}}
{{- $hook := first . -}}
metadata:
  name: {{ $hook.top.Release.Name }}-{{ $hook.name }}
  namespace: {{ quote $hook.top.Release.Namespace }}
  annotations:
    helm.sh/hook: {{ $hook.events }}
    helm.sh/hook-weight: {{ last . | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{/* Takes the dictionary of pactfs.jobPod, with Helm's `events` and a `weight`. `callsApi` is the one rule of the job's role. */}}
{{- define "pactfs.hook" -}}
{{- if .callsApi }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "pactfs.hookMetadata" (list . 0) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "pactfs.hookMetadata" (list . 0) }}
rules: [{{ .callsApi }}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "pactfs.hookMetadata" (list . 1) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .top.Release.Name }}-{{ .name }} }
subjects: [{ kind: ServiceAccount, name: {{ .top.Release.Name }}-{{ .name }}, namespace: {{ quote .top.Release.Namespace }} }]
{{- end }}
---
apiVersion: batch/v1
kind: Job
{{ include "pactfs.hookMetadata" (list . .weight) }}
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 3600
  ttlSecondsAfterFinished: 3600
  template: {{- include "pactfs.jobPod" . | nindent 4 }}
{{- end }}
