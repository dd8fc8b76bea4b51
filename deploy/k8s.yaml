# Three servers of Roundtable: kubectl --namespace chat apply --filename deploy/k8s.yaml
#
# Before that, once, the key by which the servers know each other:
#   docker run --rm roundtable key create | kubectl --namespace chat create secret generic roundtable --from-file=cluster.key=/dev/stdin
#
# For a new chat, use team/k8s.yaml. docs/reference/operation.md describes this earlier manifest.
---
# Names for the servers: roundtable-0.roundtable.NAMESPACE.svc and so on.
apiVersion: v1
kind: Service
metadata:
  name: roundtable
  labels: { app.kubernetes.io/name: roundtable }
spec:
  clusterIP: None
  # They have to meet before they are ready: nobody is without a majority.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: roundtable }
  ports:
    - { name: roundtable, port: 7001, targetPort: roundtable }
---
# Where clients knock: one address, behind it the servers that are ready. They are told the names of all.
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
# For browsers. The servers do TLS themselves. Close the chat to guests before you give this service the type LoadBalancer.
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
  # One that is not ready anyway may go, else a broken one would stop the drain for ever. The others are counted all the same.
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
  # All at once: the first is not ready before a majority is there. An update still takes one after the other.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  # Time to fetch what was missed, before the next one is stopped.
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
      # To hand over and to sync; a second is usual.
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
          image: roundtable
          # Most pod networks drop broadcasts, so the peers are named. A name without an address is tried again.
          args: [server, --no-discovery]
          ports:
            - { name: roundtable, containerPort: 7001 }
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # A pod that is created again gets the same name and volume, and a data folder accepts only its own id.
            - name: ROUNDTABLE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # As the peers write it, so that a server knows which of them is itself.
            - name: ROUNDTABLE_ADVERTISE
              value: $(ROUNDTABLE_ID).roundtable.$(NAMESPACE).svc:7001
            - name: ROUNDTABLE_PEERS
              value: "roundtable-0.roundtable.$(NAMESPACE).svc:7001,\
                roundtable-1.roundtable.$(NAMESPACE).svc:7001,\
                roundtable-2.roundtable.$(NAMESPACE).svc:7001"
            # The same on all, also on those that are added later.
            - name: ROUNDTABLE_BOOTSTRAP_EXPECT
              value: "3"
            - name: ROUNDTABLE_KEY_FILE
              value: /run/secrets/roundtable/cluster.key
            - name: ROUNDTABLE_DESIGN
              value: raft
            - name: ROUNDTABLE_GUESTS
              value: "yes"
            - name: ROUNDTABLE_ROOMS
              value: lobby
            # The names of the service for clients. Add the name under which browsers reach it from outside.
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
            # For: kubectl exec POD -- roundtable ...
            - name: ROUNDTABLE_CONNECT
              value: 127.0.0.1:7001
            # For `backups try`.
            - name: TMPDIR
              value: /data
          # A long log may take its time.
          startupProbe:
            exec: { command: [roundtable, status, --check, alive, --connect, "127.0.0.1:7001"] }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          # Answers at all. Nothing about a majority: starting again would not bring it back.
          livenessProbe:
            exec: { command: [roundtable, status, --check, alive, --connect, "127.0.0.1:7001"] }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Takes clients. Three times, so that an election of a second or two turns nobody away.
          readinessProbe:
            exec: { command: [roundtable, status, --check, ready, --connect, "127.0.0.1:7001"] }
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 3
          # No limit for the processor: a server that is held back looks dead to the others.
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
