{{- if .Values.backup.schedule }}
{{- $job := dict "top" . "name" "backup" "usesBackups" true "args" (list "pactctl" "backup" "--retain" .Values.backup.retain "/backups") }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  namespace: {{ quote .Release.Namespace }}
  {{- include "pactfs.jobLabels" $job | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata: {{- include "pactfs.jobLabels" $job | nindent 6 }}
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3600 # A job that cannot start must not hold up all later ones.
      template: {{- include "pactfs.jobPod" $job | nindent 8 }}
{{- end }}
