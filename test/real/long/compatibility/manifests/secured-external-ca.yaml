# The same for the original's other deployment: Vault over https by an authority of one's own,
# metrics for clients with a certificate alone. The configuration comes by the environment, the
# token of Vault, too, and several namespaces are watched: all of that the original documents.
apiVersion: v1
kind: Namespace
metadata:
  name: security
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kubernetes-vault
  namespace: security
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubernetes-vault
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [endpoints]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubernetes-vault
subjects:
  - kind: ServiceAccount
    name: kubernetes-vault
    namespace: security
roleRef:
  kind: ClusterRole
  name: kubernetes-vault
  apiGroup: rbac.authorization.k8s.io
---
apiVersion: v1
kind: Service
metadata:
  name: kubernetes-vault
  namespace: security
  labels:
    run: kubernetes-vault
spec:
  clusterIP: None
  selector:
    run: kubernetes-vault
  # No port is needed; without one, clusters of old did not register the pods.
  ports:
    - name: port
      port: 80
---
apiVersion: v1
kind: Secret
metadata:
  name: vault-token
  namespace: security
stringData:
  token: 00000000-0000-0000-0000-000000000000
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kubernetes-vault
  namespace: security
spec:
  replicas: 3
  selector:
    matchLabels:
      run: kubernetes-vault
  template:
    metadata:
      labels:
        run: kubernetes-vault
    spec:
      serviceAccountName: kubernetes-vault
      containers:
        - name: kubernetes-vault
          image: boostport/kubernetes-vault:0.6.0
          args: [--log-level=error]
          env:
            - name: KUBERNETES_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: VAULT_TOKEN
              valueFrom:
                secretKeyRef:
                  name: vault-token
                  key: token
            - name: CERTIFICATES
              value: /certificates
            - name: KUBERNETES_VAULT_LOCAL_CONFIG
              value: |
                raftDir: /var/lib/kubernetes-vault/
                vault:
                  addr: https://vault.security:8200
                  token: $VAULT_TOKEN
                  wrappingTTL: 90s
                  tls:
                    caCert: $CERTIFICATES/ca.pem
                kubernetes:
                  watchNamespace: ~^(shop|garden)$
                  serviceNamespace: ${KUBERNETES_NAMESPACE}
                  service: kubernetes-vault
                prometheus:
                  tls:
                    certFile: ${CERTIFICATES}/cert.pem
                    certKey: ${CERTIFICATES}/cert.key
                    caCert: ${CERTIFICATES}/ca.pem
          volumeMounts:
            - name: certificates
              mountPath: /certificates
      volumes:
        - name: certificates
          secret:
            secretName: kubernetes-vault-certificates
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sample-app
  namespace: shop
spec:
  replicas: 2
  selector:
    matchLabels:
      app: sample-app
  template:
    metadata:
      labels:
        app: sample-app
      annotations:
        pod.boostport.com/vault-approle: sample-app
        pod.boostport.com/vault-init-container: install
    spec:
      initContainers:
        - name: install
          image: boostport/kubernetes-vault-init:0.6.0
          env:
            - name: VAULT_ROLE_ID
              value: 00000000-0000-0000-0000-000000000000
            - name: RETRIEVE_TOKEN
              value: "False"
            - name: CREDENTIALS_PATH
              value: /credentials
            - name: TIMEOUT
              value: 1m30s
            - name: LOG_LEVEL
              value: error
          volumeMounts:
            - name: vault-token
              mountPath: /credentials
      containers:
        - name: sample-app
          image: boostport/kubernetes-vault-sample-app:0.6.0
          volumeMounts:
            - name: vault-token
              mountPath: /credentials
      volumes:
        - name: vault-token
          emptyDir:
            medium: Memory
