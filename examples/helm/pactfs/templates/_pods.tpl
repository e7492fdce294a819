{{/* Quotes a value. Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "pactfs.text" -}}
{{ if kindIs "float64" . }}{{ int64 . | quote }}{{ else }}{{ quote . }}{{ end }}
{{- end }}

{{- define "pactfs.image" -}}
{{- if .Values.plainManifests -}}
image: pactfs
{{- else -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}
{{- end }}

{{/* Takes the context and a file of scripts/. Hooks run before any ConfigMap exists, so the script is part of the pod. */}}
{{- define "pactfs.script" -}}
command:
  - sh
  - -c
  - |
    {{- (first .).Files.Get (printf "scripts/%s" (last .)) | trim | nindent 4 }}
  - {{ last . }}
{{- end }}

{{/* Takes the context, and the values of `replica` or `mount`. */}}
{{- define "pactfs.pod" -}}
enableServiceLinks: false
{{- with (first .).Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick (last .) "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $field }}: {{- toYaml $value | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pactfs.restrictedPod" -}}
{{ include "pactfs.pod" (list . .Values.replica) }}
securityContext:
  runAsNonRoot: true
  runAsUser: 718
  runAsGroup: 718
  fsGroup: 718
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{- define "pactfs.restrictedContainer" -}}
{{ include "pactfs.image" . }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "pactfs.smallResources" -}}
resources:
  requests: { cpu: 10m, memory: 32Mi }
  limits: { memory: 128Mi }
{{- end }}

{{- define "pactfs.replicaKeyVolume" -}}
- name: key
  secret:
    secretName: {{ include "pactfs.keys" . }}
    defaultMode: 0440
    items: [{ key: replica.key, path: replica.key }]
{{- end }}

{{/*
The pod of a job. It takes a dictionary:
  top             the context
  name            the job's component
  script          a file of scripts/; without one, `args` is the whole command
  args, env       a list, and a dictionary
  callsApi        The pod has the service account of its name.
  usesBackups     The pod has backup.claim at /backups, and memory for the tree.
  keyless         The pod runs before the keys exist.
  readsConfigMap  The pod has the variables of the installed replicas, if there are any.
*/}}
{{- define "pactfs.jobPod" -}}
{{- $top := .top -}}
metadata:
  labels: {{ include "pactfs.labels" (list $top (printf "pactfs-%s" .name)) }}
spec:
  restartPolicy: Never
  {{- if .callsApi }}
  serviceAccountName: {{ $top.Release.Name }}-{{ .name }}
  {{- else }}
  automountServiceAccountToken: false
  {{- end }}
  {{- include "pactfs.restrictedPod" $top | nindent 2 }}
  containers:
    - name: {{ .name }}
      {{- include "pactfs.restrictedContainer" $top | nindent 6 }}
      {{- with .script }}
      {{- include "pactfs.script" (list $top .) | nindent 6 }}
      {{- end }}
      {{- with .args }}
      args:
        {{- range . }}
        - {{ include "pactfs.text" . }}
        {{- end }}
      {{- end }}
      workingDir: /var/lib/pactfs
      terminationMessagePolicy: FallbackToLogsOnError
      {{- if .readsConfigMap }}
      envFrom: [{ configMapRef: { name: {{ include "pactfs.pactd" $top }}, optional: true } }]
      {{- end }}
      env:
        - { name: PACTFS_SERVERS, value: {{ include "pactfs.servers" $top | quote }} }
        - { name: PACTFS_KEY, value: /etc/pactfs/replica.key }
        {{- range $name, $value := .env }}
        - { name: {{ $name }}, value: {{ quote $value }} }
        {{- end }}
        {{- if .callsApi }}
        - name: CALL_API
          value: | {{- $top.Files.Get "scripts/call-api" | trim | nindent 12 }}
        {{- end }}
      {{- if .usesBackups }}
      resources: {{- toYaml $top.Values.replica.resources | nindent 8 }}
      {{- else }}
      {{- include "pactfs.smallResources" . | nindent 6 }}
      {{- end }}
      volumeMounts:
        - { name: scratch, mountPath: /var/lib/pactfs }
        {{- if not .keyless }}
        - { name: key, mountPath: /etc/pactfs, readOnly: true }
        {{- end }}
        {{- if .usesBackups }}
        - { name: backups, mountPath: /backups }
        {{- end }}
  volumes:
    {{- if .usesBackups }}
    - { name: scratch, emptyDir: {} }
    - name: backups
      persistentVolumeClaim:
        claimName: {{ required "backup.schedule and restore need backup.claim" $top.Values.backup.claim | quote }}
    {{- else }}
    - { name: scratch, emptyDir: { medium: Memory } } # Keys and tokens stay off the node's disk.
    {{- end }}
    {{- if not .keyless }}
    {{- include "pactfs.replicaKeyVolume" $top | nindent 4 }}
    {{- end }}
{{- end }}
