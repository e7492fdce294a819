{{- if .Values.mount.enabled }}
{{- $labels := include "pactfs.labels" (list . "pactfs") }}
{{- $globalName := include "pactfs.globalName" . }}
{{- $hostPath := include "pactfs.hostPath" . }}
{{- $nodes := merge (dict "kubernetes.io/os" "linux") (.Values.mount.nodeSelector | default dict) }}
{{- $options := concat (list "takeover" "ready=/run/ready" "bg" "key=/etc/pactfs/mount.key" "lost=SIGKILL") .Values.mount.options }}
# Mounts the tree at {{ $hostPath }}/pact on every Linux node.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ ternary "pactfs" (printf "%s-mount" .Release.Name) .Values.plainManifests }}
  namespace: {{ quote .Release.Namespace }}
spec:
  updateStrategy: # The new pod takes the mount over from the old one.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata: {{- include "pactfs.metadata" (list . "pactfs" .Values.mount.podLabels .Values.mount.podAnnotations) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- with include "pactfs.mountAccount" . }}
      serviceAccountName: {{ . }} # The job `admit` creates this account.
      {{- end }}
      {{- include "pactfs.pod" (list . (dict "nodeSelector" $nodes "tolerations" .Values.mount.tolerations)) | nindent 6 }}
      priorityClassName: {{ include "pactfs.priorityClass" . | quote }}
      hostPID: true # The mount identifies the processes of other pods.
      hostNetwork: true # Sessions and locks show the node's name.
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 60
      containers:
        - name: pactfs
          {{- include "pactfs.image" . | nindent 10 }}
          command: [sh, -c]
          # mkdir fails on a mount that was killed. pactfs replaces such a mount.
          args:
            - |
              {{- if .Values.plainManifests }}
              # A mount of earlier manifests has no placeholder, and cannot hand over. Its pod ends when this pod is ready.
              while [ -e /mnt/pact/.pact/session ] && ! grep -q '^pactfs-placeholder /mnt/pact ' /proc/mounts; do
                  touch /run/ready
                  sleep 0.1
              done
              {{- else }}
              chmod 700 /mnt # The node's users must not reach the teams' directories.
              {{- end }}
              mkdir -p /mnt/pact 2>/dev/null
              exec pactfs -f -o "$OPTIONS" "$PACTFS_SERVERS" /mnt/pact
          env:
            - { name: PACTFS_SERVERS, value: {{ include "pactfs.servers" . | quote }} }
            # A pod's first process ignores any signal but SIGKILL, unless the process has a handler.
            - { name: OPTIONS, value: {{ join "," $options | quote }} }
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
          resources: {{- toYaml .Values.mount.resources | nindent 12 }}
          securityContext:
            runAsUser: 0
            privileged: true # Kubernetes requires this for Bidirectional propagation.
          volumeMounts:
            - { name: mounts, mountPath: /mnt, mountPropagation: Bidirectional }
            - { name: run, mountPath: /run/pactfs }
            - { name: key, mountPath: /etc/pactfs, readOnly: true }
        {{- if .Values.metrics.textfileDirectory }}
        - name: metrics
          {{- include "pactfs.image" . | nindent 10 }}
          {{- include "pactfs.script" (list . "copy-metrics") | nindent 10 }}
          args: [/mnt/pact/.pact/metrics, /metrics/{{ $globalName }}.prom, {{ $hostPath }}/pact]
          env: [{ name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
          {{- include "pactfs.smallResources" . | nindent 10 }}
          securityContext:
            runAsUser: 0
            capabilities: { drop: [ALL], add: [DAC_OVERRIDE] }
          volumeMounts:
            - { name: mounts, mountPath: /mnt, mountPropagation: HostToContainer }
            - { name: metrics, mountPath: /metrics }
        {{- end }}
      volumes:
        - name: mounts
          hostPath: { path: {{ $hostPath }}, type: DirectoryOrCreate }
        - name: run # The next pod finds here the mount to take over, or the session to end and the processes to fence.
          hostPath: { path: {{ include "pactfs.runPath" . }}, type: DirectoryOrCreate }
        - name: key
          secret:
            secretName: {{ include "pactfs.keys" . }}
            defaultMode: 0400
            items: [{ key: mount.key, path: mount.key }]
        {{- with .Values.metrics.textfileDirectory }}
        - name: metrics
          hostPath: { path: {{ quote . }}, type: DirectoryOrCreate }
        {{- end }}
{{- end }}
