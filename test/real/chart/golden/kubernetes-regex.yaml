---
# Source: kubernetes-vault/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: "kv"
    # The doctor of `helm test` can connect to what the controllers can connect to.
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: ["kubernetes-vault", kubernetes-vault-doctor]
  policyTypes: [Ingress]
  ingress:
    # The other controllers, for the leader election.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "kubernetes-vault"
              app.kubernetes.io/instance: "kv"
      ports:
        - port: 45680
    # Health probes come from the kubelet, which no selector matches.
    - ports:
        - port: 8080
    - ports:
        - port: 9102
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
          podSelector: {}
---
# Source: kubernetes-vault/templates/networkpolicy.yaml
# Only the controllers can connect to the init containers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "kv-kubernetes-vault-50000"
  namespace: "shop"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
spec:
  podSelector:
    {}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "kubernetes-vault"
          podSelector:
            matchLabels:
              app.kubernetes.io/name: "kubernetes-vault"
              app.kubernetes.io/instance: "kv"
      ports:
        - port: 50000
    # All other ports stay open for everyone.
    - ports:
        - protocol: UDP
        - protocol: SCTP
        - port: 1
          endPort: 49999
        - port: 50001
          endPort: 65535
        # Some network plugins ignore endPort. There, at least the most common ports stay open.
        - port: 80
        - port: 443
        - port: 3000
        - port: 3306
        - port: 5000
        - port: 5432
        - port: 5672
        - port: 6379
        - port: 8000
        - port: 8080
        - port: 8081
        - port: 8443
        - port: 9000
        - port: 9090
        - port: 9092
        - port: 9200
        - port: 27017
---
# Source: kubernetes-vault/templates/networkpolicy.yaml
# Only the controllers can connect to the init containers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "kv-kubernetes-vault-50001"
  namespace: "web"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
spec:
  podSelector:
    matchLabels:
      vault: "yes"
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "kubernetes-vault"
          podSelector:
            matchLabels:
              app.kubernetes.io/name: "kubernetes-vault"
              app.kubernetes.io/instance: "kv"
      ports:
        - port: 50001
---
# Source: kubernetes-vault/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
spec:
  maxUnavailable: 1
  # Controllers that are not ready, such as while Vault is unavailable, do not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: "kubernetes-vault"
      app.kubernetes.io/instance: "kv"
---
# Source: kubernetes-vault/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
automountServiceAccountToken: false
---
# Source: kubernetes-vault/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: kv-kubernetes-vault-config
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
data:
  kubernetes-vault.yml: |
    authorization:
      rules:
      - approles:
        - shop
        - shop-*
        namespaces:
        - shop
      - approles:
        - web
        namespaces:
        - ~web(-eu)?
        serviceAccounts:
        - web
    health:
      port: 8080
    kubernetes:
      service: kv-kubernetes-vault
      serviceNamespace: kubernetes-vault
      watchNamespace: ~^(shop|web)$
    peerPort: 45680
    prometheus:
      port: 9102
      tls:
        caCert: /var/run/secrets/metrics-clients/ca.crt
        certFile: /var/run/secrets/metrics/tls.crt
        certKey: /var/run/secrets/metrics/tls.key
    vault:
      addr: https://vault.security:8200
      auth:
        kubernetes:
          mount: kubernetes
          role: kubernetes-vault
      tls:
        caCert: /var/run/secrets/vault-ca/ca.crt
        clientCert: /var/run/secrets/vault-client/tls.crt
        clientKey: /var/run/secrets/vault-client/tls.key
---
# Source: kubernetes-vault/templates/rbac/pods.yaml
# For watching pods, and writing Events about them. There are no rights on Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "kubernetes-vault:kv-kubernetes-vault-pods"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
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
# Source: kubernetes-vault/templates/rbac/pods.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "kubernetes-vault:kv-kubernetes-vault-pods"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
subjects:
  - kind: ServiceAccount
    name: "kv-kubernetes-vault"
    namespace: "kubernetes-vault"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "kubernetes-vault:kv-kubernetes-vault-pods"
---
# Source: kubernetes-vault/templates/rbac/election.yaml
# For the leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
rules:
  # The leader holds the first Lease. The second one identifies the Raft cluster (election: raft).
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: ["kv-kubernetes-vault", "kv-kubernetes-vault-cluster"]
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
# Source: kubernetes-vault/templates/rbac/election.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
subjects:
  - kind: ServiceAccount
    name: "kv-kubernetes-vault"
    namespace: "kubernetes-vault"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "kv-kubernetes-vault"
---
# Source: kubernetes-vault/templates/service.yaml
# The controllers find each other by its endpoints, ready or not.
apiVersion: v1
kind: Service
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "kubernetes-vault"
    app.kubernetes.io/instance: "kv"
  ports:
    - name: peer
      port: 45680
      targetPort: peer
    - name: metrics
      port: 9102
      targetPort: metrics
---
# Source: kubernetes-vault/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "kv-kubernetes-vault"
  namespace: "kubernetes-vault"
  labels:
    app: kubernetes-vault
    app.kubernetes.io/instance: kv
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: kubernetes-vault
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
spec:
  # One is the leader, and the others are standbys: docs/explanation/elections.md.
  replicas: 3
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: "kubernetes-vault"
      app.kubernetes.io/instance: "kv"
  template:
    metadata:
      annotations:
        # A changed configuration causes a rolling update.
        checksum/config: 23d8b2b0cbf1c335fb9e2a98db222ffb957afd24e294a4b6201ccc75f475d3db
        kubectl.kubernetes.io/default-container: kubernetes-vault
      labels:
        app: kubernetes-vault
        app.kubernetes.io/instance: kv
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: kubernetes-vault
        app.kubernetes.io/version: VERSION
        helm.sh/chart: kubernetes-vault-VERSION
    spec:
      serviceAccountName: "kv-kubernetes-vault"
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 15
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: kv
                  app.kubernetes.io/name: kubernetes-vault
              matchLabelKeys:
              - pod-template-hash
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/instance: kv
              app.kubernetes.io/name: kubernetes-vault
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/instance: kv
              app.kubernetes.io/name: kubernetes-vault
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: kubernetes-vault
          image: "registry.example/team/kubernetes-vault:VERSION"
          imagePullPolicy: IfNotPresent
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
          startupProbe:
            failureThreshold: 60
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 1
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
            capabilities:
              drop:
              - ALL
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
            - name: vault-ca
              mountPath: /var/run/secrets/vault-ca
              readOnly: true
            - name: vault-client
              mountPath: /var/run/secrets/vault-client
              readOnly: true
            - name: metrics
              mountPath: /var/run/secrets/metrics
              readOnly: true
            - name: metrics-clients
              mountPath: /var/run/secrets/metrics-clients
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: kv-kubernetes-vault-config
        - name: vault-ca
          configMap:
            name: "vault-ca"
            items:
              - key: "ca.crt"
                path: ca.crt
        - name: vault-client
          secret:
            secretName: "vault-client"
        - name: metrics
          secret:
            secretName: "metrics-tls"
        - name: metrics-clients
          secret:
            secretName: "metrics-clients"
            items:
              - key: "authorities.pem"
                path: ca.crt
---
# Source: kubernetes-vault/templates/tests/doctor.yaml
# For `helm test` and `kubernetes-vault apply`: checks everything that pods need to get their credentials.
apiVersion: v1
kind: Pod
metadata:
  name: kv-kubernetes-vault-doctor
  namespace: "kubernetes-vault"
  labels:
    # Different from the controllers' name, so that the Service does not include this pod.
    app.kubernetes.io/name: kubernetes-vault-doctor
    app.kubernetes.io/instance: "kv"
    app: kubernetes-vault
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: VERSION
    helm.sh/chart: kubernetes-vault-VERSION
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  serviceAccountName: "kv-kubernetes-vault"
  automountServiceAccountToken: true
  enableServiceLinks: false
  nodeSelector:
    kubernetes.io/os: linux
  securityContext:
    runAsNonRoot: true
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: doctor
      image: "registry.example/team/kubernetes-vault:VERSION"
      imagePullPolicy: IfNotPresent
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
      readinessProbe: { tcpSocket: { port: 8080 }, initialDelaySeconds: 86400 }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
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
        - name: vault-ca
          mountPath: /var/run/secrets/vault-ca
          readOnly: true
        - name: vault-client
          mountPath: /var/run/secrets/vault-client
          readOnly: true
        - name: metrics
          mountPath: /var/run/secrets/metrics
          readOnly: true
        - name: metrics-clients
          mountPath: /var/run/secrets/metrics-clients
          readOnly: true
  volumes:
    - name: config
      configMap:
        name: kv-kubernetes-vault-config
    - name: vault-ca
      configMap:
        name: "vault-ca"
        items:
          - key: "ca.crt"
            path: ca.crt
    - name: vault-client
      secret:
        secretName: "vault-client"
    - name: metrics
      secret:
        secretName: "metrics-tls"
    - name: metrics-clients
      secret:
        secretName: "metrics-clients"
        items:
          - key: "authorities.pem"
            path: ca.crt
