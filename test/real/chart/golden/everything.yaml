---
# Source: kubernetes-vault/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: "kv"
    # The doctor of `helm test` can connect to what the controllers can connect to.
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: ["vault-controller", kubernetes-vault-doctor]
  policyTypes: [Ingress, Egress]
  ingress:
    # The other controllers, for the leader election.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "vault-controller"
              app.kubernetes.io/instance: "kv"
      ports:
        - port: 45681
    # Health probes come from the kubelet, which no selector matches.
    - ports:
        - port: 8081
    - ports:
        - port: 9103
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: observability
          podSelector:
            matchLabels:
              app: prometheus
  egress:
    - ports:
      - port: 443
    # The other controllers, whose ingress rules decide about the ports.
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "vault-controller"
              app.kubernetes.io/instance: "kv"
---
# Source: kubernetes-vault/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
spec:
  minAvailable: 50%
  # Controllers that are not ready, such as while Vault is unavailable, do not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: "vault-controller"
      app.kubernetes.io/instance: "kv"
---
# Source: kubernetes-vault/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
  annotations:
    example/role: vault
automountServiceAccountToken: false
---
# Source: kubernetes-vault/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: kv-vault-controller-config
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
data:
  kubernetes-vault.yml: |
    authorization:
      rules:
      - approles:
        - '*'
        hostNetwork: true
        namespaces:
        - '*'
    cluster:
      insecure: true
    health:
      port: 8081
    kubernetes:
      podSelector: vault in (yes, always), !legacy
      service: kv-vault-controller
      serviceNamespace: kubernetes-vault
      watchNamespace: shop
    peerPort: 45681
    prometheus:
      address: $POD_IP
      port: 9103
      tls:
        vaultCABackends:
        - clients-ca
        vaultCertBackend: intermediate-ca
        vaultCertRole: kubernetes-vault
    raftDir: /tmp
    status:
      port: 0
    tokens:
      keepAlive: true
    vault:
      addr: https://vault.vault:8200
      appRoleMount: apps/approle
      bindToPodIP: "off"
      namespace: team-a
      secretIdMetadata:
      - namespace
      - pod
      skipTokenRoleNameValidation: true
      tls:
        caSHA256:
        - 3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f
        vaultCABackends:
        - root-ca
      tokenFile: /var/run/secrets/kubernetes-vault/token
      wrappingTTL: 90
---
# Source: kubernetes-vault/templates/rbac/election.yaml
# For the leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
rules:
  # The leader holds the first Lease. The second one identifies the Raft cluster (election: raft).
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: ["kv-vault-controller", "kv-vault-controller-cluster"]
    verbs: [get, list, watch, patch]
  # A rule for `create` cannot name the object.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  # For finding the other controllers. The names of EndpointSlices are generated.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # Without it, a leader that steps aside writes no Event.
  - apiGroups: ['']
    resources: [events]
    verbs: [create, patch]
---
# Source: kubernetes-vault/templates/rbac/pods.yaml
# For watching pods, and writing Events about them. There are no rights on Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "kv-vault-controller-pods"
  namespace: "shop"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
rules:
  - apiGroups: ['']
    resources: [pods]
    verbs: [list, watch]
  # Without it, only the controller's log explains why a pod waits.
  - apiGroups: ['']
    resources: [events]
    verbs: [create, patch]
  # Without it, the leader of a large cluster needs longer to notice that a pod's secret is not current.
  - apiGroups: ['']
    resources: [events]
    verbs: [list, watch]
  # Without it, a missing writer of real Secrets (the chart vault-secrets) is not reported.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  # Without it, the leader can't verify a writer, so a real Secret gets no Events and starts no rollouts.
  - apiGroups: [authorization.k8s.io]
    resources: [localsubjectaccessreviews]
    verbs: [create]
---
# Source: kubernetes-vault/templates/rbac/election.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
subjects:
  - kind: ServiceAccount
    name: "kv-vault-controller"
    namespace: "kubernetes-vault"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "kv-vault-controller"
---
# Source: kubernetes-vault/templates/rbac/pods.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "kv-vault-controller-pods"
  namespace: "shop"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
subjects:
  - kind: ServiceAccount
    name: "kv-vault-controller"
    namespace: "kubernetes-vault"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "kv-vault-controller-pods"
---
# Source: kubernetes-vault/templates/service.yaml
# The controllers find each other by its endpoints, ready or not.
apiVersion: v1
kind: Service
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "vault-controller"
    app.kubernetes.io/instance: "kv"
  ports:
    - name: peer
      port: 45681
      targetPort: peer
    - name: metrics
      port: 9103
      targetPort: metrics
---
# Source: kubernetes-vault/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
spec:
  # One is the leader, and the others are standbys: docs/explanation/elections.md.
  replicas: 5
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: "vault-controller"
      app.kubernetes.io/instance: "kv"
  template:
    metadata:
      annotations:
        # A changed configuration causes a rolling update.
        checksum/config: b7e32b43785a4eb120676fecfe3aec6bfea7058e7a4f72b237ea38a5d68f2fd0
        kubectl.kubernetes.io/default-container: kubernetes-vault
        example/annotation: "yes"
      labels:
        app: kubernetes-vault
        app.kubernetes.io/instance: kv
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: vault-controller
        app.kubernetes.io/version: VERSION
        example/label: "yes"
        helm.sh/chart: kubernetes-vault-VERSION
        team: security
    spec:
      serviceAccountName: "kv-vault-controller"
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      imagePullSecrets:
        - name: shared
        - name: registry
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: "system-cluster-critical"
      affinity:
        nodeAffinity: {}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: kv
                  app.kubernetes.io/name: vault-controller
              matchLabelKeys:
              - pod-template-hash
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/instance: kv
              app.kubernetes.io/name: vault-controller
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 2
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              team: security
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: kubernetes-vault
          image: "kubernetes-vault@sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
          imagePullPolicy: Always
          args: [--config, /kubernetes-vault/kubernetes-vault.yml, --log-level, debug]
          env:
            - name: KUBERNETES_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: NODE_EXTRA_CA_CERTS
              value: /etc/extra/ca.crt
          ports:
            - name: metrics
              containerPort: 9103
            - name: health
              containerPort: 8081
            - name: peer
              containerPort: 45681
          startupProbe:
            failureThreshold: 30
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 1
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            failureThreshold: 2
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            privileged: false
            readOnlyRootFilesystem: true
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 128Mi
          volumeMounts:
            - name: config
              mountPath: /kubernetes-vault
              readOnly: true
            - name: token
              mountPath: /var/run/secrets/kubernetes-vault
              readOnly: true
            - mountPath: /etc/extra
              name: extra
      volumes:
        - name: config
          configMap:
            name: kv-vault-controller-config
        - name: token
          secret:
            secretName: "kubernetes-vault-token"
            items:
              - key: "vault-token"
                path: token
        - emptyDir: {}
          name: extra
---
# Source: kubernetes-vault/templates/monitoring/servicemonitor.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: "kv-vault-controller"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: vault-controller
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
spec:
  namespaceSelector:
    matchNames: ["kubernetes-vault"]
  selector:
    matchLabels:
      app.kubernetes.io/name: "vault-controller"
      app.kubernetes.io/instance: "kv"
  endpoints:
    - port: metrics
      path: /metrics
      interval: 1m
      scheme: https
      tlsConfig:
        serverName: "metrics"
        ca:
          configMap: {"key":"ca.crt","name":"kubernetes-vault-ca"}
        cert:
          secret: {"key":"tls.crt","name":"prometheus-client"}
        keySecret: {"key":"tls.key","name":"prometheus-client"}
      metricRelabelings:
        - action: labeldrop
          regex: instance
---
# Source: kubernetes-vault/templates/tests/doctor.yaml
# For `helm test` and `kubernetes-vault apply`: checks everything that pods need to get their credentials.
apiVersion: v1
kind: Pod
metadata:
  name: kv-vault-controller-doctor
  namespace: "kubernetes-vault"
  labels:
    # Different from the controllers' name, so that the Service does not include this pod.
    app.kubernetes.io/name: kubernetes-vault-doctor
    app.kubernetes.io/instance: "kv"
    app: kubernetes-vault
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
    team: security
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  serviceAccountName: "kv-vault-controller"
  automountServiceAccountToken: true
  enableServiceLinks: false
  imagePullSecrets:
    - name: shared
    - name: registry
  nodeSelector:
    kubernetes.io/os: linux
  tolerations:
    - operator: Exists
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    seccompProfile:
      type: RuntimeDefault
  affinity:
    nodeAffinity: {}
  containers:
    - name: doctor
      image: "kubernetes-vault@sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
      imagePullPolicy: Always
      args: [doctor, --config, /kubernetes-vault/kubernetes-vault.yml]
      env:
        - name: KUBERNETES_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: NODE_EXTRA_CA_CERTS
          value: /etc/extra/ca.crt
      readinessProbe: { tcpSocket: { port: 8081 }, initialDelaySeconds: 86400 }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        privileged: false
        readOnlyRootFilesystem: true
      resources:
        limits:
          memory: 512Mi
        requests:
          cpu: 50m
          memory: 128Mi
      volumeMounts:
        - name: config
          mountPath: /kubernetes-vault
          readOnly: true
        - name: token
          mountPath: /var/run/secrets/kubernetes-vault
          readOnly: true
        - mountPath: /etc/extra
          name: extra
  volumes:
    - name: config
      configMap:
        name: kv-vault-controller-config
    - name: token
      secret:
        secretName: "kubernetes-vault-token"
        items:
          - key: "vault-token"
            path: token
    - emptyDir: {}
      name: extra
