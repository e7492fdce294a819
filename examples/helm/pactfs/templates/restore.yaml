{{- if .Values.restore }}
{{- $name := printf "%s-restore" .Release.Name }}
{{- $pod := include "pactfs.jobPod" (dict
  "top" . "name" "restore" "script" "serve-backup" "usesBackups" true "args" (list "/backups" .Values.restore)
  "env" (dict "BACKUP_SERVER" (printf "%s:7181" $name) "PACTD_LISTEN" "0.0.0.0")) }}
# This job is no hook, because `helm --wait` would first wait for the replicas. A job cannot be changed, so each gets a new name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ print .Release.Revision $pod | sha256sum | trunc 8 }}
  namespace: {{ quote .Release.Namespace }}
spec:
  backoffLimit: 2
  template: {{- $pod | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
spec:
  selector: {{ include "pactfs.labels" (list . "pactfs-restore") }}
  ports: [{ name: mounts, port: 7181 }]
{{- end }}
