{{- if .Values.backup.schedule }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  namespace: {{ quote .Release.Namespace }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3600 # A job that cannot start must not hold up all later ones.
      template:
        {{- include "pactfs.jobPod" (dict "top" . "name" "backup" "usesBackups" true
          "args" (list "pactctl" "backup" "--retain" .Values.backup.retain "/backups")) | nindent 8 }}
{{- end }}
