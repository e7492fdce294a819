{{- if .Values.mount.enabled }}
# When a node runs short of memory, the pods that use the mount are evicted before the mount.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: {{ include "pactfs.globalName" . }}
value: 1000000
{{- end }}
