{{- if and .Values.mount.enabled (not .Values.replica.priorityClassName) }}
# On a full node, other pods make room for a mount or a replica. Both have this class, so that neither evicts the other.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: {{ include "pactfs.globalName" . }}
value: 1000000
{{- end }}
