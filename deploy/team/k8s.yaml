# A team's chat on three pods, closed to guests. The log of roundtable-0 has the link for the first admin.
#
# Change the lines marked CHANGE. docs/operate/containers.md has the steps, and creates the secret with the cluster key.
---
# Names for the servers: roundtable-0.roundtable.NAMESPACE.svc and so on.
apiVersion: v1
kind: Service
metadata:
  name: roundtable
  labels: { app.kubernetes.io/name: roundtable }
spec:
  clusterIP: None
  # A server is ready only with a majority, so the servers must find each other before that.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: roundtable }
  ports:
    - { name: roundtable, port: 7001, targetPort: roundtable }
---
# For terminal clients and bots inside Kubernetes. It leads to the servers that are ready.
apiVersion: v1
kind: Service
metadata:
  name: roundtable-clients
  labels: { app.kubernetes.io/name: roundtable }
spec:
  selector: { app.kubernetes.io/name: roundtable }
  ports:
    - { name: roundtable, port: 7001, targetPort: roundtable }
---
# For browsers. The servers do TLS themselves. It has no public address until you give it the type LoadBalancer.
apiVersion: v1
kind: Service
metadata:
  name: roundtable-web
  labels: { app.kubernetes.io/name: roundtable }
spec:
  selector: { app.kubernetes.io/name: roundtable }
  ports:
    - { name: https, port: 443, targetPort: roundtable }
---
# Nodes are drained one server at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: roundtable
  labels: { app.kubernetes.io/name: roundtable }
spec:
  maxUnavailable: 1
  # A pod that is not ready may be evicted while the other two are ready.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: { app.kubernetes.io/name: roundtable }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: roundtable
  labels: { app.kubernetes.io/name: roundtable }
spec:
  serviceName: roundtable
  replicas: 3
  # The founders must start together. An update still replaces one pod after the other.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  # Time for a server to catch up before the next one stops.
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: roundtable }
  template:
    metadata:
      labels: { app.kubernetes.io/name: roundtable }
    spec:
      automountServiceAccountToken: false
      # Kubernetes would set variables that are named as the settings are (ROUNDTABLE_...).
      enableServiceLinks: false
      # A server needs up to a minute to stop, and usually a second.
      terminationGracePeriodSeconds: 70
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: roundtable }
      containers:
        - name: roundtable
          image: roundtable # CHANGE: the image in your registry
          args: [run]
          ports:
            - { name: roundtable, containerPort: 7001 }
          env:
            - name: ROUNDTABLE_CHAT_URL
              value: https://chat.example.org # CHANGE: the address that people open
            - name: ROUNDTABLE_ADMIN
              value: admin # CHANGE: the first admin's user name
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # A pod that is created again gets the same name and volume, and a data folder accepts only its own id.
            - name: ROUNDTABLE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: ROUNDTABLE_ADVERTISE
              value: $(ROUNDTABLE_ID).roundtable.$(NAMESPACE).svc:7001
            # These found the chat if all three are empty. Any other empty pod joins it. Keep the list when you add servers.
            - name: ROUNDTABLE_FOUNDERS
              value: "roundtable-0.roundtable.$(NAMESPACE).svc:7001,\
                roundtable-1.roundtable.$(NAMESPACE).svc:7001,\
                roundtable-2.roundtable.$(NAMESPACE).svc:7001"
            - name: ROUNDTABLE_KEY_FILE
              value: /run/secrets/roundtable/cluster.key
            - name: ROUNDTABLE_DIR
              value: /data/chat
            # With this, a further pod does not change the certificate authority that browsers have installed.
            - name: ROUNDTABLE_AUTHORITY_FOR
              value: roundtable.$(NAMESPACE).svc
            # The names of the service for clients.
            - name: ROUNDTABLE_WEB_HOST
              value: roundtable-clients,roundtable-clients.$(NAMESPACE).svc,roundtable-clients.$(NAMESPACE).svc.cluster.local
            # 64 MiB. Of the memory limit below, the history may take half, and passwords that are being checked 152 MiB.
            - name: ROUNDTABLE_BUFFER_BYTES_MAX
              value: "67108864"
            # An eighth of the volume below, so that one account cannot fill it. Raise both together.
            - name: ROUNDTABLE_FILE_QUOTA
              value: 256MiB
            # Beside the data folder, on each pod's volume. A bucket also survives the loss of all volumes.
            - name: ROUNDTABLE_BACKUP_TO
              value: /data/backups
            # For `backups try`.
            - name: TMPDIR
              value: /data
          # No liveness probe: `recover` stops the server for as long as it needs, and the container ends if the server crashes.
          # Three failures, so that an election of a second or two turns nobody away.
          readinessProbe:
            exec: { command: [roundtable, status, --check, ready, --connect, "127.0.0.1:7001"] }
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 3
          # No limit for the processor: a throttled server looks dead to the others.
          resources:
            requests: { cpu: 100m, memory: 128Mi, ephemeral-storage: 16Mi }
            limits: { memory: 512Mi, ephemeral-storage: 64Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: key, mountPath: /run/secrets/roundtable, readOnly: true }
      volumes:
        # For the server's group alone, which is `fsGroup`.
        - name: key
          secret: { secretName: roundtable, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: { app.kubernetes.io/name: roundtable }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 2Gi } }
