{{- $pactd := include "pactfs.pactd" . }}
{{- $labels := include "pactfs.labels" (list . "pactd") }}
# Each replica has a Service of its own, whose address stays the same when the pod is replaced. The names of a headless Service
# would work too, but DNS caches keep a pod's previous address for 30 seconds, during which the new pod could not be reached.
# The Services lead to pods that are not ready, because no replica is ready until a majority has connected.
{{- range until (int .Values.replicas) }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $pactd }}-{{ add1 . }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  selector: { statefulset.kubernetes.io/pod-name: {{ $pactd }}-{{ add1 . }} }
  publishNotReadyAddresses: true
  ports:
    - { name: mounts, port: 7181 }
    - { name: peers, port: 7281 }
    {{- range $name, $port := include "pactfs.zookeeperPorts" $ | fromYaml }}
    - { name: {{ $name }}, port: {{ $port }} }
    {{- end }}
---
{{- end }}
# The StatefulSet's headless Service. Prometheus can find all replicas through it.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pactd }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  selector: {{ $labels }}
  publishNotReadyAddresses: true
  ports: [{ name: http, port: 7381 }]
