# examples/helm/plain-manifests has rendered this file from the chart.
# Mounts the tree at /mnt/pactfs/pact on every Linux node.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: pactfs
spec:
  updateStrategy: # The new pod takes the mount over from the old one.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: pactfs }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pactfs
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      priorityClassName: "pactfs"
      hostPID: true # The mount identifies the processes of other pods.
      hostNetwork: true # Sessions and locks show the node's name.
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 60
      containers:
        - name: pactfs
          image: pactfs
          command: [sh, -c]
          # mkdir fails on a mount that was killed. pactfs replaces such a mount.
          args:
            - |
              # A mount of earlier manifests has no placeholder, and cannot hand over. Its pod ends when this pod is ready.
              while [ -e /mnt/pact/.pact/session ] && ! grep -q '^pactfs-placeholder /mnt/pact ' /proc/mounts; do
                  touch /run/ready
                  sleep 0.1
              done
              mkdir -p /mnt/pact 2>/dev/null
              exec pactfs -f -o "$OPTIONS" "$PACTFS_SERVERS" /mnt/pact
          env:
            - { name: PACTFS_SERVERS, value: "pactd-1:7181,pactd-2:7181,pactd-3:7181" }
            # A pod's first process ignores any signal but SIGKILL, unless the process has a handler.
            - { name: OPTIONS, value: "takeover,ready=/run/ready,bg,key=/etc/pactfs/mount.key,lost=SIGKILL" }
          terminationMessagePolicy: FallbackToLogsOnError
          # The file exists while this pod serves the mount, also in an outage.
          startupProbe:
            exec: { command: [test, -e, /run/ready] }
            periodSeconds: 2
            timeoutSeconds: 30
            failureThreshold: 1000000
          # A rollback can keep a pod that has handed the mount over. Its restart takes the mount back.
          livenessProbe:
            exec: { command: [test, -e, /run/ready] }
            periodSeconds: 5
            timeoutSeconds: 60
          lifecycle:
            preStop: # A deleted pod waits for its successor.
              exec: { command: [timeout, "30", sh, -c, "while [ -e /run/ready ]; do sleep 0.2; done"] }
          resources:
            requests:
              cpu: 50m
              memory: 256Mi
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
        - name: run # The next pod finds here the mount to take over, or the session to end and the processes to fence.
          hostPath: { path: /run/pactfs-kubernetes, type: DirectoryOrCreate }
        - name: key
          secret:
            secretName: "pactfs-keys"
            defaultMode: 0400
            items: [{ key: mount.key, path: mount.key }]
