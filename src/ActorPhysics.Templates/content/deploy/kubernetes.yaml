# Three nodes, for Kubernetes 1.31 or later. Set the image before you apply it.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: bank }
spec:
  serviceName: bank-nodes
  replicas: 3
  ordinals: { start: 1 }          # a pod's ordinal is its node id
  podManagementPolicy: Parallel   # no pod is ready until a quorum runs
  minReadySeconds: 10
  selector:
    matchLabels: { app: bank }
  template:
    metadata:
      labels: { app: bank }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60  # a stop hands leadership over and takes snapshots
      securityContext: { runAsNonRoot: true, fsGroup: 1654 }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: bank }
      containers:
        - name: bank
          image: bank:1
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: Physics__NodeId
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - { name: Physics__ClusterId, value: bank }
            - { name: Physics__Nodes__0, value: "bank-1.bank-nodes.$(NAMESPACE).svc.cluster.local:4053" }
            - { name: Physics__Nodes__1, value: "bank-2.bank-nodes.$(NAMESPACE).svc.cluster.local:4053" }
            - { name: Physics__Nodes__2, value: "bank-3.bank-nodes.$(NAMESPACE).svc.cluster.local:4053" }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: remote, containerPort: 4053 }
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
            requests: { cpu: 1, memory: 1Gi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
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
# Akka.Remote gives full access to the data, so only the nodes may reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: bank }
spec:
  podSelector:
    matchLabels: { app: bank }
  ingress:
    - ports: [{ port: http }]
    - ports: [{ port: remote }]
      from:
        - podSelector:
            matchLabels: { app: bank }
