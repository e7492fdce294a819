# ZooKeeper's clients connect to zookeeper.pactfs:2181, which leads to a replica that is ready.
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
spec:
  selector: { app.kubernetes.io/name: pactd }
  ports:
    - { name: zookeeper, port: 2181, targetPort: zookeeper }
---
# ZooKeeper's port takes no key, so only pods with the label below may reach it, from any namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pactd
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: pactd }
  ingress:
    - ports: [{ port: mounts }, { port: peers }, { port: http }]
    - ports: [{ port: zookeeper }]
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { pactfs-zookeeper-client: "true" }
