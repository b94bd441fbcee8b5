# Headless: the controllers find each other by its endpoints. That includes controllers that are not ready, such as
# while Vault is unavailable.
apiVersion: v1
kind: Service
metadata:
  name: kubernetes-vault
  namespace: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: kubernetes-vault
  ports:
    - name: peer
      port: 45680
      targetPort: peer
    - name: metrics
      port: 9102
      targetPort: metrics
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kubernetes-vault
  namespace: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  # One is the leader, and the others are standbys: docs/explanation/elections.md.
  replicas: 3
  # A new controller is ready to lead before an old one is stopped.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app: kubernetes-vault
  template:
    metadata:
      labels:
        app: kubernetes-vault
      annotations:
        kubectl.kubernetes.io/default-container: kubernetes-vault
    spec:
      serviceAccountName: kubernetes-vault
      automountServiceAccountToken: true
      # Pushes in flight can take 5 s. The handover takes a few round trips.
      terminationGracePeriodSeconds: 15
      nodeSelector:
        kubernetes.io/os: linux
      # Only preferences, so that the controllers also run on a single node. The hash excludes old pods during an
      # update.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: &self
            matchLabels:
              app: kubernetes-vault
          matchLabelKeys: [pod-template-hash]
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: *self
          matchLabelKeys: [pod-template-hash]
      # The scheduler applies neither constraint to a node without a zone label. This keeps the controllers apart there.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: *self
                matchLabelKeys: [pod-template-hash]
      # No runAsUser: the image sets 65532, and works with any other user that the cluster assigns.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: kubernetes-vault
          image: kubernetes-vault:3.0.0
          args: [--config, /kubernetes-vault/kubernetes-vault.yml, --log-level, info]
          env:
            - name: KUBERNETES_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: metrics
              containerPort: 9102
            - name: health
              containerPort: 8080
            - name: peer
              containerPort: 45680
          # The controller listens within a second. Without this, a readiness probe that comes too early would be
          # repeated only after 5 s.
          startupProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          # No CPU limit: a throttled controller renews its Lease too late and loses the leadership.
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 512Mi
          volumeMounts:
            - name: config
              mountPath: /kubernetes-vault
              readOnly: true
            - name: token
              mountPath: /var/run/secrets/kubernetes-vault
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: kubernetes-vault-config
        # The controller's Vault token. It is read again when the Secret changes.
        - name: token
          secret:
            secretName: kubernetes-vault-token
            items:
              - key: token
                path: token
---
# A drain stops one controller at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kubernetes-vault
  namespace: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  maxUnavailable: 1
  # Controllers that are not ready do not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: kubernetes-vault
