# examples/helm/plain-manifests has rendered this file from the chart.
# Draining nodes never takes the majority away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pactd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: pactd }
---
# These variables are not in the StatefulSet, so that their change restarts no replica.
apiVersion: v1
kind: ConfigMap
metadata:
  name: pactd
data:
  PACTD_ENSEMBLE: 1=pactd-1:7281:7181,2=pactd-2:7281:7181,3=pactd-3:7281:7181
---
# The replicas reach each other through the Services of addresses.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pactd
spec:
  serviceName: pactd
  replicas: 3
  ordinals: { start: 1 } # The pod pactd-1 finds its name in PACTD_ENSEMBLE, and so becomes replica 1.
  podManagementPolicy: Parallel # The first replica cannot become ready alone.
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: pactd }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pactd
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 718
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 718
        runAsNonRoot: true
        runAsUser: 718
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: "pactfs"
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: pactd
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: pactd
          image: pactfs
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          command: [pactd]
          envFrom: [{ configMapRef: { name: pactd } }]
          env:
            - { name: PACTD_DATA, value: /var/lib/pactfs/data }
            - { name: PACTD_KEY, value: /etc/pactfs/replica.key }
            - { name: PACTD_LISTEN, value: "::" } # This means all addresses, also on a kernel without IPv6.
            - { name: PACTD_HTTP, value: "[::]:7381" }
            - { name: PACTD_ZOOKEEPER, value: "[::]:2181" }
            - { name: PACTD_ZOOKEEPER_PLAIN, value: "yes" }
            - { name: PACTD_HISTORY, value: "24h" }
            - { name: PACTD_SILENCE, value: "1000" }
            - { name: PACTFS_KEY, value: /etc/pactfs/replica.key } # for pactctl in kubectl exec
          ports:
            - { name: mounts, containerPort: 7181 }
            - { name: peers, containerPort: 7281 }
            - { name: zookeeper, containerPort: 2181 }
            - { name: http, containerPort: 7381 }
          # A restart mends neither a lost majority nor a full disk, so only readiness depends on those.
          startupProbe:
            httpGet: { path: /metrics, port: http }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /metrics, port: http }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - { name: data, mountPath: /var/lib/pactfs }
            - { name: key, mountPath: /etc/pactfs, readOnly: true }
            - { name: var-tmp, mountPath: /var/tmp } # Kerberos keeps its replay cache there.
      volumes:
        - { name: var-tmp, emptyDir: {} }
        - name: key
          secret:
            secretName: "pactfs-keys"
            defaultMode: 0440
            items: [{ key: replica.key, path: replica.key }]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 4Gi }
---
# On a full node, other pods make room for a mount or a replica. Both have this class, so that neither evicts the other.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: pactfs
value: 1000000
