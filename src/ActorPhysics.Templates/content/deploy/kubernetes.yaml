# Three nodes, for Kubernetes 1.31 or later. Set the image in both places, and apply certificates.yaml first.
# The pods wait for the key that encrypts all backups. Keep a copy outside Kubernetes, since no restore works without it:
#   (umask 077; echo "bank-1 $(openssl rand -base64 32)" >> ~/bank.keys)
#   kubectl create secret generic bank-backup-keys --from-file=backup.keys=$HOME/bank.keys
# After a change, run rollout.sh: applying this file replaces no running pod.
apiVersion: v1
kind: ConfigMap
metadata: { name: bank-admin }    # for the actorphysics command
data:
  ACTORPHYSICS_NODES: bank-1.bank-nodes:7101,bank-2.bank-nodes:7101,bank-3.bank-nodes:7101
  ACTORPHYSICS_NODE_NAME_PATTERN: node-{node}.bank
  ACTORPHYSICS_CA: /tls/admin/ca.crt
  ACTORPHYSICS_CERTIFICATE: /tls/admin/tls.crt
  ACTORPHYSICS_KEY: /tls/admin/tls.key
  ACTORPHYSICS_BACKUP_KEY_FILE: /keys/backup.keys
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: bank }
spec:
  serviceName: bank-nodes
  replicas: 3
  ordinals: { start: 1 }          # a pod's ordinal is its node id
  podManagementPolicy: Parallel   # no pod is ready until a quorum runs
  updateStrategy:                 # a rolling update of parallel pods deletes one while another is down
    type: OnDelete
    rollingUpdate: null
  minReadySeconds: 10
  selector:
    matchLabels: { app: bank }
  template:
    metadata:
      labels: { app: bank }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 150  # includes preStop; a stop waits for calls (DrainSeconds), hands leadership over and takes snapshots
      securityContext: { runAsNonRoot: true, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      topologySpreadConstraints:  # if your machines have no zone label, remove this, or the pods stay Pending
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule  # a volume keeps its pod in the first zone for good
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: bank }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: bank }
      containers:
        - name: bank
          image: bank:1
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          envFrom:
            - configMapRef: { name: bank-admin }
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: Physics__NodeId
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - name: Physics__Zone # empty before Kubernetes 1.35, which matters only with more than three nodes
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
#if (postgres)
            - name: Physics__ConnectionString
              valueFrom:
                secretKeyRef: { name: bank-database, key: connection-string }
#endif
            - { name: Physics__ClusterId, value: bank }
            - { name: Physics__Nodes__0, value: "bank-1.bank-nodes.$(NAMESPACE).svc.cluster.local:4053" }
            - { name: Physics__Nodes__1, value: "bank-2.bank-nodes.$(NAMESPACE).svc.cluster.local:4053" }
            - { name: Physics__Nodes__2, value: "bank-3.bank-nodes.$(NAMESPACE).svc.cluster.local:4053" }
            # The health is degraded until Physics__Archive is set: to none, or with ActorPhysics.S3 to s3://BUCKET/bank.
            - { name: Physics__ClientAddress, value: "0.0.0.0:7101" }
            - { name: Physics__HttpAddress, value: "0.0.0.0:9100" }
            - { name: Physics__Tls__Certificate, value: /tls/node/tls.crt }
            - { name: Physics__Tls__Key, value: /tls/node/tls.key }
            - { name: Physics__Tls__Ca, value: /tls/node/ca.crt }
            - { name: Physics__Tls__NodeNamePattern, value: "node-{node}.bank" }
            - { name: Physics__Tls__Admins__0, value: admin.bank }
            - { name: Physics__Tls__CoversRemoting, value: "true" }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: remote, containerPort: 4053 }
            - { name: client, containerPort: 7101 }
            - { name: metrics, containerPort: 9100 }
          lifecycle:              # requests are routed to a terminating pod until every proxy has heard of its end
            preStop:
              sleep: { seconds: 10 }
          startupProbe:           # allows ten minutes for replaying the journal
            httpGet: { path: /healthz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:         # stops a rollout at the first pod that cannot run its replicas
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:              # no CPU limit: throttling delays heartbeats
            requests: { cpu: 1, memory: 2Gi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: node-tls, mountPath: /tls/node }
            - { name: admin-tls, mountPath: /tls/admin }
            - { name: backup-keys, mountPath: /keys }
      volumes:
        - { name: node-tls, secret: { secretName: bank-node-tls } }
        - { name: admin-tls, secret: { secretName: bank-admin-tls } }
        - { name: backup-keys, secret: { secretName: bank-backup-keys } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
apiVersion: v1
kind: Service
metadata: { name: bank-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # nodes must reach each other to become ready
  selector: { app: bank }
  ports:
    - { name: remote, port: 4053 }
    - { name: client, port: 7101 }
    - { name: metrics, port: 9100 }
---
apiVersion: v1
kind: Service
metadata: { name: bank }
spec:
  selector: { app: bank }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: bank }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: bank }
---
# Akka.Remote gives full access to the data, so only the nodes may reach it. The client and metrics ports ask for a certificate.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: bank }
spec:
  podSelector:
    matchLabels: { app: bank }
  ingress:
    - ports: [{ port: http }, { port: client }, { port: metrics }]
    - ports: [{ port: remote }]
      from:
        - podSelector:
            matchLabels: { app: bank }
---
# Keeps one backup for each day of the week. Copy them off this cluster too.
apiVersion: batch/v1
kind: CronJob
metadata: { name: bank-backup }
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 21600  # a job that hangs must not block the next
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext: { runAsNonRoot: true, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
          containers:
            - name: backup
              image: bank:1
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              command: [sh, -c, "exec actorphysics backup /backups/`date +%a`.backup --timeout 60"]
              envFrom:
                - configMapRef: { name: bank-admin }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: admin-tls, mountPath: /tls/admin }
                - { name: backup-keys, mountPath: /keys }
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: bank-backups } }
            - { name: admin-tls, secret: { secretName: bank-admin-tls } }
            - { name: backup-keys, secret: { secretName: bank-backup-keys } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: bank-backups }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 40Gi }
