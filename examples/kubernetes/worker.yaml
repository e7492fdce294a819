# An application with two pods. The pod that holds the lock works with the configuration, and the other pod waits.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: worker }
  template:
    metadata:
      labels: { app.kubernetes.io/name: worker }
    spec:
      automountServiceAccountToken: false
      # Kubernetes may start this pod before the node's mount. The first pod also creates the application's files.
      initContainers:
        - name: prepare
          image: pactfs
          command: [bash, -ec]
          args:
            - |
              until grep -qs '^state connected' /mnt/pact/.pact/session; do sleep 1; done
              mkdir -p /mnt/pact/worker
              cd /mnt/pact/worker
              touch lock
              (set -o noclobber; echo 'greeting = hello' >config) 2>/dev/null || test -e config
          securityContext:
            runAsUser: 0
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: mounts, mountPath: /mnt, mountPropagation: HostToContainer }
      containers:
        - name: worker
          image: pactfs # Any image will do: the script uses only bash, flock and stat.
          command: [bash, -ec]
          # If the node's session ends, the mount kills the script. If the mount is killed, stat fails. The lock is lost in
          # both cases, so the container ends and Kubernetes starts it again.
          args:
            - |
              trap exit TERM
              exec 9</mnt/pact/worker/lock
              echo 'waiting for the lock'
              flock 9 & wait $!
              while stat -f /dev/fd/9 >/dev/null; do
                  echo "working with: $(cat /mnt/pact/worker/config)"
                  sleep 1
              done
          securityContext:
            runAsUser: 1000
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: mounts, mountPath: /mnt, mountPropagation: HostToContainer }
      volumes:
        - name: mounts # The directory above the mount. A volume of the mount itself would stay dead after the mount's restart.
          hostPath: { path: /mnt/pactfs, type: DirectoryOrCreate }
