values:
  script: |
    global:
      imageRegistry: registry.example.com/platform
    vault:
      addr: https://vault.vault:8200
      tlsServerName: vault.example.com
      auth:
        kubernetes:
          mount: prod-accounts
          role: controllers
          audience: kubernetes-vault-controllers
        token:
          existingSecret: ''
        approle:
          roleId: ''
          existingSecret: ''
      ca:
        pem: |
          -----BEGIN CERTIFICATE-----
          Q0E=
          -----END CERTIFICATE-----
        existingConfigMap: ''
        existingSecret: ''
    config:
      vault:
        namespace: platform
    serviceAccount:
      name: kubernetes-vault
    watchNamespace: '*'
    namespaceRoles:
      enabled: true
      namespaces:
        - shop
        - billing
      folder: kv/teams
      mount: prod-pods
      policy: prod-own-folder
      loginMount: prod-accounts
      audience: kubernetes-vault
      grants:
        - namespaces:
            - shop
          read:
            - kv/shared/mail
          write:
            - pki/issue/shop
    injection:
      enabled: true
      fromVault: true
    healing:
      enabled: true
    tokens:
      keepAlive: true
    rollouts:
      enabled: true
  terraform: |-
    yamlencode({
        global = {
          imageRegistry = "registry.example.com/platform"
        }
        vault = {
          addr          = "https://vault.vault:8200"
          tlsServerName = "vault.example.com"
          auth = {
            kubernetes = {
              mount    = "prod-accounts"
              role     = "controllers"
              audience = "kubernetes-vault-controllers"
            }
          }
          ca = {
            pem = "-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n"
          }
        }
        config = {
          vault = {
            namespace = "platform"
          }
        }
        serviceAccount = {
          name = "kubernetes-vault"
        }
        watchNamespace = "*"
        namespaceRoles = {
          enabled    = true
          namespaces = ["shop", "billing"]
          folder     = "kv/teams"
          mount      = "prod-pods"
          policy     = "prod-own-folder"
          loginMount = "prod-accounts"
          audience   = "kubernetes-vault"
          grants = [
            {
              namespaces = ["shop"]
              read       = ["kv/shared/mail"]
              write      = ["pki/issue/shop"]
            },
          ]
          managedBy = "terraform"
        }
        injection = {
          enabled   = true
          fromVault = true
        }
        healing = {
          enabled = true
        }
        tokens = {
          keepAlive = true
        }
        rollouts = {
          enabled = true
        }
      })
rights:
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - apps/deployments (list)
    - apps/deployments,replicasets,statefulsets,daemonsets (get)
    - apps/deployments,statefulsets,daemonsets (get,patch)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - batch/jobs (get)
    - core/configmaps named kubernetes-vault-versions (list,create,patch)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/nodes (list)
    - core/pods (delete)
    - core/pods (list,watch)
    - core/resourcequotas (list)
    - core/resourcequotas (list)
    - policy/poddisruptionbudgets (list)
    - policy/poddisruptionbudgets (list)
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
objects:
  ClusterRole kubernetes-vault-healing: {}
  ClusterRole kubernetes-vault-rollouts: {}
  ClusterRole kubernetes-vault-rollouts-record: {}
  ClusterRole kubernetes-vault:kubernetes-vault-nodes: {}
  ClusterRole kubernetes-vault:kubernetes-vault-pods: {}
  ClusterRoleBinding kubernetes-vault-healing: {}
  ClusterRoleBinding kubernetes-vault-rollouts: {}
  ClusterRoleBinding kubernetes-vault-rollouts-record: {}
  ClusterRoleBinding kubernetes-vault:kubernetes-vault-nodes: {}
  ClusterRoleBinding kubernetes-vault:kubernetes-vault-pods: {}
  ConfigMap kubernetes-vault-config:
    kubernetes-vault.yml: |
      authorization:
        rules: []
      healing:
        enabled: true
      health:
        port: 8080
      kubernetes:
        service: kubernetes-vault
        serviceNamespace: kubernetes-vault
        watchNamespace: '*'
      namespaceRoles:
        audience: kubernetes-vault
        folder: kv/teams
        grants:
        - namespaces:
          - shop
          read:
          - kv/shared/mail
          write:
          - pki/issue/shop
        groups: []
        loginMount: prod-accounts
        managedBy: script
        mount: prod-pods
        namespaces:
        - shop
        - billing
        policy: prod-own-folder
        reversePort: 28200
      peerPort: 45680
      prometheus:
        port: 9102
      rollouts:
        enabled: true
        interval: 1m
        paths: []
      tokens:
        keepAlive: true
      vault:
        addr: https://vault.vault:8200
        auth:
          kubernetes:
            mount: prod-accounts
            role: controllers
            tokenFile: /var/run/secrets/kubernetes-vault/token
        namespace: platform
        tls:
          caCert: /kubernetes-vault/vault-ca.crt
          serverName: vault.example.com
    vault-ca.crt: |
      -----BEGIN CERTIFICATE-----
      Q0E=
      -----END CERTIFICATE-----
  Deployment kubernetes-vault:
    serviceAccountName: kubernetes-vault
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
                  app.kubernetes.io/instance: kubernetes-vault
                  app.kubernetes.io/name: kubernetes-vault
              matchLabelKeys:
                - pod-template-hash
              topologyKey: kubernetes.io/hostname
            weight: 100
    topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: kubernetes-vault
            app.kubernetes.io/name: kubernetes-vault
        matchLabelKeys:
          - pod-template-hash
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: kubernetes-vault
            app.kubernetes.io/name: kubernetes-vault
        matchLabelKeys:
          - pod-template-hash
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
    containers:
      - name: kubernetes-vault
        image: registry.example.com/platform/kubernetes-vault:VERSION
        imagePullPolicy: IfNotPresent
        args:
          - --config
          - /kubernetes-vault/kubernetes-vault.yml
          - --log-level
          - info
        env:
          - name: KUBERNETES_NAMESPACE
            valueFrom:
              fieldRef:
                fieldPath: metadata.namespace
          - name: POD_IP
            valueFrom:
              fieldRef:
                fieldPath: status.podIP
          - name: KUBERNETES_VAULT_INJECTION
            value: "true"
          - name: KUBERNETES_VAULT_INJECTED_ADDR
            value: https://vault.vault:8200
        ports:
          - name: metrics
            containerPort: 9102
          - name: health
            containerPort: 8080
          - name: peer
            containerPort: 45680
          - name: reverse
            containerPort: 28200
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
          - name: token
            mountPath: /var/run/secrets/kubernetes-vault
            readOnly: true
    volumes:
      - name: config
        configMap:
          name: kubernetes-vault-config
      - name: token
        projected:
          sources:
            - serviceAccountToken:
                audience: kubernetes-vault-controllers
                expirationSeconds: 3600
                path: token
  MutatingAdmissionPolicy kubernetes-vault:
    - watched = request.namespace.matches("^.*$")
    - image = "registry.example.com/platform/kubernetes-vault-init:VERSION"
    - env = {"VAULT_ADDR":"https://vault.vault:8200","VAULT_CACERT_BYTES":"-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n","VAULT_NAMESPACE":"platform","VAULT_TLS_SERVER_NAME":"vault.example.com"}
    - caConfigMap = ""
    - caKey = "ca.crt"
    - clientCertificateSecret = ""
    - resources = {"limits":{"memory":"128Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
    - 'securityContext = {"allowPrivilegeEscalation": dyn(false), "capabilities": dyn({"drop": dyn(["ALL"])}), "readOnlyRootFilesystem": dyn(true), "runAsNonRoot": dyn(true), "seccompProfile": dyn({"type": dyn("RuntimeDefault")})}'
    - matchingLimits = {"cpu":"250m","ephemeral-storage":"64Mi","memory":"128Mi"}
    - minRefresh = "30s"
    - namespaceRoles = {"audience":"kubernetes-vault","controllers":"kubernetes-vault.kubernetes-vault.svc:28200","folder":"kv/teams","loginMount":"prod-accounts","mount":"prod-pods"}
    - mesh = ""
    - fromVault = "kv/teams/{namespace}"
  MutatingAdmissionPolicy kubernetes-vault-agent-annotations:
    - watched = request.namespace.matches("^.*$")
    - image = "registry.example.com/platform/kubernetes-vault-init:VERSION"
    - env = {"VAULT_ADDR":"https://vault.vault:8200","VAULT_CACERT_BYTES":"-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n","VAULT_NAMESPACE":"platform","VAULT_TLS_SERVER_NAME":"vault.example.com"}
    - caConfigMap = ""
    - caKey = "ca.crt"
    - clientCertificateSecret = ""
    - resources = {"limits":{"memory":"128Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
    - 'securityContext = {"allowPrivilegeEscalation": dyn(false), "capabilities": dyn({"drop": dyn(["ALL"])}), "readOnlyRootFilesystem": dyn(true), "runAsNonRoot": dyn(true), "seccompProfile": dyn({"type": dyn("RuntimeDefault")})}'
    - matchingLimits = {"cpu":"250m","ephemeral-storage":"64Mi","memory":"128Mi"}
    - minRefresh = "30s"
    - namespaceRoles = {"audience":"kubernetes-vault","controllers":"kubernetes-vault.kubernetes-vault.svc:28200","folder":"kv/teams","loginMount":"prod-accounts","mount":"prod-pods"}
    - mesh = ""
  MutatingAdmissionPolicy kubernetes-vault-event-warnings:
    - watched = request.namespace.matches("^.*$")
    - image = "registry.example.com/platform/kubernetes-vault-init:VERSION"
    - env = {"VAULT_ADDR":"https://vault.vault:8200","VAULT_CACERT_BYTES":"-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n","VAULT_NAMESPACE":"platform","VAULT_TLS_SERVER_NAME":"vault.example.com"}
    - caConfigMap = ""
    - caKey = "ca.crt"
    - clientCertificateSecret = ""
    - resources = {"limits":{"memory":"128Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
    - 'securityContext = {"allowPrivilegeEscalation": dyn(false), "capabilities": dyn({"drop": dyn(["ALL"])}), "readOnlyRootFilesystem": dyn(true), "runAsNonRoot": dyn(true), "seccompProfile": dyn({"type": dyn("RuntimeDefault")})}'
    - matchingLimits = {"cpu":"250m","ephemeral-storage":"64Mi","memory":"128Mi"}
    - minRefresh = "30s"
    - namespaceRoles = {"audience":"kubernetes-vault","controllers":"kubernetes-vault.kubernetes-vault.svc:28200","folder":"kv/teams","loginMount":"prod-accounts","mount":"prod-pods"}
    - mesh = ""
    - fromVault = "kv/teams/{namespace}"
  MutatingAdmissionPolicy kubernetes-vault-repair:
    - watched = request.namespace.matches("^.*$")
    - image = "registry.example.com/platform/kubernetes-vault-init:VERSION"
    - env = {"VAULT_ADDR":"https://vault.vault:8200","VAULT_CACERT_BYTES":"-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n","VAULT_NAMESPACE":"platform","VAULT_TLS_SERVER_NAME":"vault.example.com"}
    - caConfigMap = ""
    - caKey = "ca.crt"
    - clientCertificateSecret = ""
    - resources = {"limits":{"memory":"128Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
    - 'securityContext = {"allowPrivilegeEscalation": dyn(false), "capabilities": dyn({"drop": dyn(["ALL"])}), "readOnlyRootFilesystem": dyn(true), "runAsNonRoot": dyn(true), "seccompProfile": dyn({"type": dyn("RuntimeDefault")})}'
    - matchingLimits = {"cpu":"250m","ephemeral-storage":"64Mi","memory":"128Mi"}
    - minRefresh = "30s"
    - namespaceRoles = {"audience":"kubernetes-vault","controllers":"kubernetes-vault.kubernetes-vault.svc:28200","folder":"kv/teams","loginMount":"prod-accounts","mount":"prod-pods"}
    - mesh = ""
    - fromVault = "kv/teams/{namespace}"
  MutatingAdmissionPolicyBinding kubernetes-vault:
    policyName: kubernetes-vault
  MutatingAdmissionPolicyBinding kubernetes-vault-agent-annotations:
    policyName: kubernetes-vault-agent-annotations
  MutatingAdmissionPolicyBinding kubernetes-vault-event-warnings:
    policyName: kubernetes-vault-event-warnings
  MutatingAdmissionPolicyBinding kubernetes-vault-repair:
    policyName: kubernetes-vault-repair
  NetworkPolicy kubernetes-vault:
    podSelector:
      matchLabels:
        app.kubernetes.io/instance: kubernetes-vault
      matchExpressions:
        - key: app.kubernetes.io/name
          operator: In
          values:
            - kubernetes-vault
            - kubernetes-vault-doctor
    policyTypes:
      - Ingress
    ingress:
      - from:
          - podSelector:
              matchLabels:
                app.kubernetes.io/name: kubernetes-vault
                app.kubernetes.io/instance: kubernetes-vault
        ports:
          - port: 45680
      - ports:
          - port: 8080
      - ports:
          - port: 9102
        from:
          - namespaceSelector:
              matchLabels:
                kubernetes.io/metadata.name: monitoring
            podSelector: {}
      - from:
          - namespaceSelector: {}
        ports:
          - port: 28200
  Pod kubernetes-vault-doctor:
    restartPolicy: Never
    serviceAccountName: kubernetes-vault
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
        image: registry.example.com/platform/kubernetes-vault:VERSION
        imagePullPolicy: IfNotPresent
        args:
          - doctor
          - --config
          - /kubernetes-vault/kubernetes-vault.yml
        env:
          - name: KUBERNETES_NAMESPACE
            valueFrom:
              fieldRef:
                fieldPath: metadata.namespace
          - name: POD_IP
            valueFrom:
              fieldRef:
                fieldPath: status.podIP
          - name: KUBERNETES_VAULT_INJECTION
            value: "true"
          - name: KUBERNETES_VAULT_INJECTED_ADDR
            value: https://vault.vault:8200
        readinessProbe:
          tcpSocket:
            port: 8080
          initialDelaySeconds: 86400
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
          - name: token
            mountPath: /var/run/secrets/kubernetes-vault
            readOnly: true
    volumes:
      - name: config
        configMap:
          name: kubernetes-vault-config
      - name: token
        projected:
          sources:
            - serviceAccountToken:
                audience: kubernetes-vault-controllers
                expirationSeconds: 3600
                path: token
  PodDisruptionBudget kubernetes-vault:
    maxUnavailable: 1
    unhealthyPodEvictionPolicy: AlwaysAllow
    selector:
      matchLabels:
        app.kubernetes.io/name: kubernetes-vault
        app.kubernetes.io/instance: kubernetes-vault
  Role kubernetes-vault: {}
  RoleBinding kubernetes-vault: {}
  Service kubernetes-vault:
    clusterIP: None
    publishNotReadyAddresses: true
    selector:
      app.kubernetes.io/name: kubernetes-vault
      app.kubernetes.io/instance: kubernetes-vault
    ports:
      - name: peer
        port: 45680
        targetPort: peer
      - name: metrics
        port: 9102
        targetPort: metrics
      - name: tcp-reverse
        port: 28200
        targetPort: reverse
  ServiceAccount kubernetes-vault: {}
  ValidatingAdmissionPolicy kubernetes-vault:
    - watched = request.namespace.matches("^.*$")
    - image = "registry.example.com/platform/kubernetes-vault-init:VERSION"
    - env = {"VAULT_ADDR":"https://vault.vault:8200","VAULT_CACERT_BYTES":"-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n","VAULT_NAMESPACE":"platform","VAULT_TLS_SERVER_NAME":"vault.example.com"}
    - caConfigMap = ""
    - caKey = "ca.crt"
    - clientCertificateSecret = ""
    - resources = {"limits":{"memory":"128Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
    - 'securityContext = {"allowPrivilegeEscalation": dyn(false), "capabilities": dyn({"drop": dyn(["ALL"])}), "readOnlyRootFilesystem": dyn(true), "runAsNonRoot": dyn(true), "seccompProfile": dyn({"type": dyn("RuntimeDefault")})}'
    - matchingLimits = {"cpu":"250m","ephemeral-storage":"64Mi","memory":"128Mi"}
    - minRefresh = "30s"
    - namespaceRoles = {"audience":"kubernetes-vault","controllers":"kubernetes-vault.kubernetes-vault.svc:28200","folder":"kv/teams","loginMount":"prod-accounts","mount":"prod-pods"}
    - mesh = ""
    - fromVault = "kv/teams/{namespace}"
    - controllersNamespace = "kubernetes-vault"
  ValidatingAdmissionPolicy kubernetes-vault-errors:
    - watched-workload = request.namespace.matches("^.*$")
    - image = "registry.example.com/platform/kubernetes-vault-init:VERSION"
    - env = {"VAULT_ADDR":"https://vault.vault:8200","VAULT_CACERT_BYTES":"-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n","VAULT_NAMESPACE":"platform","VAULT_TLS_SERVER_NAME":"vault.example.com"}
    - caConfigMap = ""
    - caKey = "ca.crt"
    - clientCertificateSecret = ""
    - resources = {"limits":{"memory":"128Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}
    - 'securityContext = {"allowPrivilegeEscalation": dyn(false), "capabilities": dyn({"drop": dyn(["ALL"])}), "readOnlyRootFilesystem": dyn(true), "runAsNonRoot": dyn(true), "seccompProfile": dyn({"type": dyn("RuntimeDefault")})}'
    - matchingLimits = {"cpu":"250m","ephemeral-storage":"64Mi","memory":"128Mi"}
    - minRefresh = "30s"
    - namespaceRoles = {"audience":"kubernetes-vault","controllers":"kubernetes-vault.kubernetes-vault.svc:28200","folder":"kv/teams","loginMount":"prod-accounts","mount":"prod-pods"}
    - mesh = ""
    - fromVault = "kv/teams/{namespace}"
    - controllersNamespace = "kubernetes-vault"
  ValidatingAdmissionPolicy kubernetes-vault-healing:
    - the-controllers = request.userInfo.username == "system:serviceaccount:kubernetes-vault:kubernetes-vault"
  ValidatingAdmissionPolicy kubernetes-vault-rollouts:
    - the-controllers = request.userInfo.username == "system:serviceaccount:kubernetes-vault:kubernetes-vault"
  ValidatingAdmissionPolicy kubernetes-vault-rollouts-record:
    - the-controllers = request.userInfo.username == "system:serviceaccount:kubernetes-vault:kubernetes-vault"
  ValidatingAdmissionPolicyBinding kubernetes-vault:
    policyName: kubernetes-vault
    validationActions:
      - Warn
  ValidatingAdmissionPolicyBinding kubernetes-vault-errors:
    policyName: kubernetes-vault-errors
    validationActions:
      - Deny
  ValidatingAdmissionPolicyBinding kubernetes-vault-healing:
    policyName: kubernetes-vault-healing
    validationActions:
      - Deny
  ValidatingAdmissionPolicyBinding kubernetes-vault-rollouts:
    policyName: kubernetes-vault-rollouts
    validationActions:
      - Deny
  ValidatingAdmissionPolicyBinding kubernetes-vault-rollouts-record:
    policyName: kubernetes-vault-rollouts-record
    validationActions:
      - Deny
