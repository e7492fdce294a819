{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "pactfs.pactd" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.metrics.serviceMonitor.labels }}
spec:
  selector:
    matchLabels: {{ include "pactfs.labels" (list . "pactd") }}
  endpoints:
    - port: http
      # The alert rules need one job for each ensemble, with a name that begins with "pactfs".
      relabelings: [{ action: replace, targetLabel: job, replacement: {{ include "pactfs.globalName" . }} }]
{{- end }}
