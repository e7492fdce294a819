{{- range $name, $team := .Values.teams }}
{{- if and (kindIs "map" $team) $.Values.mount.enabled }}
{{- $namespace := $team.namespace | default $name }}
{{- $claim := $team.claim | default (printf "%s-%s" $.Release.Name $name) }}
{{- $volume := printf "%s.%s.%s" (include "pactfs.globalName" $) $name (printf "%s/%s" $namespace $claim | sha256sum | trunc 8) }}
---
# A volume can be bound only once, so its name changes with its claim.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: {{ $volume }}
spec:
  # The type makes a pod wait until the node has its mount. In a `local` volume, the kubelet would change modes for an fsGroup.
  hostPath: { path: {{ include "pactfs.hostPath" $ }}/pact/teams/{{ $name }}, type: Directory }
  claimRef: { namespace: {{ quote $namespace }}, name: {{ quote $claim }} }
  storageClassName: ""
  accessModes: [ReadWriteMany]
  capacity: { storage: 1Mi } # Kubernetes demands a size that never changes. Only the quota limits the directory.
  persistentVolumeReclaimPolicy: Retain
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ quote $claim }}
  namespace: {{ quote $namespace }}
spec:
  volumeName: {{ $volume }}
  storageClassName: ""
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 1Mi }
{{- end }}
{{- end }}
