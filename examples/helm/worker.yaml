# An application that uses a team's volume, and passes Pod Security `restricted`. The pod that holds the lock works, and the other
# pod waits.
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: worker
          image: debian:bookworm-slim
          command: [bash, -ec]
          args:
            - |
              trap exit TERM
              exec 9>>/pact/lock
              echo 'waiting for the lock'
              flock 9 & wait $!
              echo "$HOSTNAME" >/pact/leader
              echo 'leading'
              sleep infinity & wait $!
          # A killed mount cannot end the lock's holder, and the volume stays dead until the container restarts. This probe ends
          # the container before the session's 10 seconds are over. The probe passes during an outage of the replicas.
          livenessProbe:
            exec: { command: [stat, -f, /pact] }
            periodSeconds: 2
            timeoutSeconds: 30
            failureThreshold: 1
            terminationGracePeriodSeconds: 1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: pact, mountPath: /pact }
      volumes:
        - name: pact
          persistentVolumeClaim: { claimName: pactfs-web }
