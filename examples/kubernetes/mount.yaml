# Mounts the tree at /mnt/pactfs/pact on every node. worker.yaml shows how a pod uses that mount.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: pactfs
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: pactfs }
  template:
    metadata:
      labels: { app.kubernetes.io/name: pactfs }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: pactfs
      tolerations: [{ operator: Exists }]
      hostPID: true # The mount identifies the processes of other pods.
      hostNetwork: true # Sessions and locks show the node's name.
      dnsPolicy: ClusterFirstWithHostNet
      containers:
        - name: pactfs
          image: pactfs
          command: [sh, -c]
          # mkdir fails on a mount that was killed. pactfs replaces such a mount.
          args:
            - |
              mkdir -p /mnt/pact 2>/dev/null
              exec pactfs -f -o bg,key=/etc/pactfs/mount.key,lost=SIGTERM "$PACTFS_SERVERS" /mnt/pact
          env:
            - { name: PACTFS_SERVERS, value: "pactd-1:7181,pactd-2:7181,pactd-3:7181" }
          # There is no liveness probe. pactfs reconnects by itself, and a restart would release all locks of the node.
          readinessProbe:
            exec:
              command: [grep, -q, ^state connected, /mnt/pact/.pact/session]
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          securityContext:
            runAsUser: 0
            privileged: true # Kubernetes requires this for Bidirectional propagation.
          volumeMounts:
            - { name: mounts, mountPath: /mnt, mountPropagation: Bidirectional }
            - { name: run, mountPath: /run/pactfs }
            - { name: key, mountPath: /etc/pactfs, readOnly: true }
      volumes:
        - name: mounts
          hostPath: { path: /mnt/pactfs, type: DirectoryOrCreate }
        - name: run # The next mount finds here the session to end and the processes to fence.
          hostPath: { path: /run/pactfs-kubernetes, type: DirectoryOrCreate }
        - name: key
          secret:
            secretName: pactfs-keys
            defaultMode: 0400
            items: [{ key: mount.key, path: mount.key }]
---
# When a node runs short of memory, the pods that use the mount are evicted before the mount.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: pactfs
value: 1000000
