# examples/helm/plain-manifests has rendered this file from the chart.
# ZooKeeper's ports take no key, so only the clients below may reach them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pactd
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: pactd }
  ingress:
    - ports: [{ port: mounts }, { port: peers }, { port: http }]
    - ports:
        - port: zookeeper
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              pactfs-zookeeper-client: "true"
---
# ZooKeeper's clients connect to this Service, which leads to a replica that is ready.
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
spec:
  selector: { app.kubernetes.io/name: pactd }
  ports:
    - { name: zookeeper, port: 2181, targetPort: zookeeper }
