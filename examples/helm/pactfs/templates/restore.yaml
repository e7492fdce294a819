{{- if .Values.restore }}
{{- $name := printf "%s-restore" .Release.Name }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
spec:
  selector: {{ include "pactfs.labels" (list . "pactfs-restore") }}
  ports: [{ name: mounts, port: 7181 }]
{{- /* This job is no hook, because `helm --wait` would first wait for the replicas. */}}
{{- include "pactfs.job" (dict
  "top" . "name" "restore" "script" "serve-backup" "usesBackups" true "args" (list "/backups" .Values.restore)
  "env" (dict "BACKUP_SERVER" (printf "%s:7181" $name) "PACTD_LISTEN" "::")) }}
{{- end }}
