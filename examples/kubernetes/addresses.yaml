# examples/helm/plain-manifests has rendered this file from the chart.
# Each replica has a Service of its own, whose address stays the same when the pod is replaced. The names of a headless Service
# would work too, but DNS caches keep a pod's previous address for 30 seconds, during which the new pod could not be reached.
# The Services lead to pods that are not ready, because no replica is ready until a majority has connected.
apiVersion: v1
kind: Service
metadata:
  name: pactd-1
spec:
  selector: { statefulset.kubernetes.io/pod-name: pactd-1 }
  publishNotReadyAddresses: true
  ports:
    - { name: mounts, port: 7181 }
    - { name: peers, port: 7281 }
    - { name: zookeeper, port: 2181 }
---
apiVersion: v1
kind: Service
metadata:
  name: pactd-2
spec:
  selector: { statefulset.kubernetes.io/pod-name: pactd-2 }
  publishNotReadyAddresses: true
  ports:
    - { name: mounts, port: 7181 }
    - { name: peers, port: 7281 }
    - { name: zookeeper, port: 2181 }
---
apiVersion: v1
kind: Service
metadata:
  name: pactd-3
spec:
  selector: { statefulset.kubernetes.io/pod-name: pactd-3 }
  publishNotReadyAddresses: true
  ports:
    - { name: mounts, port: 7181 }
    - { name: peers, port: 7281 }
    - { name: zookeeper, port: 2181 }
---
# The StatefulSet's headless Service. Prometheus can find all replicas through it.
apiVersion: v1
kind: Service
metadata:
  name: pactd
  labels: { app.kubernetes.io/name: pactd }
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: pactd }
  publishNotReadyAddresses: true
  ports: [{ name: http, port: 7381 }]
