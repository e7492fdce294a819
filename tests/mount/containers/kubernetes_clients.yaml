# The restricted pods of kubernetes_chart.sh. Each program is the first process of its container, and handles no signal.
apiVersion: v1
kind: List
items:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: { name: client }
    spec:
      selector:
        matchLabels: &labels { app.kubernetes.io/name: client, pactfs-zookeeper-client: "true" }
      template:
        metadata: { labels: *labels }
        spec:
          terminationGracePeriodSeconds: 1
          securityContext: &user { runAsNonRoot: true, runAsUser: 2000, fsGroup: 2000, seccompProfile: { type: RuntimeDefault } }
          containers:
            - &container
              name: files
              image: debian:bookworm-slim
              command: [python3, /client/kubernetes_clients.py]
              args: [files, $(NODE)]
              env: [{ name: NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }]
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              volumeMounts: [{ name: pact, mountPath: /pact }, { name: client, mountPath: /client }]
            - <<: *container
              name: zookeeper
              args: [zookeeper, "pactfs-pactd-1.pactfs:2181,pactfs-pactd-2.pactfs:2181,pactfs-pactd-3.pactfs:2181"]
          volumes: &volumes
            - { name: pact, persistentVolumeClaim: { claimName: pactfs-web } }
            - { name: client, secret: { secretName: client } }
  - apiVersion: v1
    kind: Pod
    metadata:
      name: tls
      labels: { pactfs-zookeeper-client: "true" }
    spec:
      nodeName: node1
      terminationGracePeriodSeconds: 1
      securityContext: *user
      containers:
        - <<: *container
          name: zookeeper
          args: [zookeeper, "pactfs-zookeeper.pactfs:2281", /client]
      volumes: *volumes
