# What a cluster holds whose people installed the Go program as its quick start showed, and kept up
# with Kubernetes since: apps/v1 where extensions/v1beta1 was, rbac v1 where v1beta1 was, and so a
# selector in each Deployment. All else is of the shape that it had. No key of ours is in here.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kubernetes-vault
  namespace: default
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
    namespace: default
roleRef:
  kind: ClusterRole
  name: kubernetes-vault
  apiGroup: rbac.authorization.k8s.io
---
# Peers are its endpoints; it opens no port.
apiVersion: v1
kind: Service
metadata:
  name: kubernetes-vault
  namespace: default
  labels:
    run: kubernetes-vault
spec:
  clusterIP: None
  selector:
    run: kubernetes-vault
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubernetes-vault
  namespace: default
data:
  kubernetes-vault.yml: |-
    raftDir: /var/lib/kubernetes-vault/

    vault:
      addr: http://vault:8200
      token: 00000000-0000-0000-0000-000000000000

    kubernetes:
      watchNamespace: ${KUBERNETES_NAMESPACE}
      serviceNamespace: ${KUBERNETES_NAMESPACE}
      service: kubernetes-vault

    prometheus:
      tls:
        vaultCertBackend: intermediate-ca
        vaultCertRole: kubernetes-vault
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kubernetes-vault
  namespace: default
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
          env:
            - name: KUBERNETES_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          volumeMounts:
            - name: config-volume
              mountPath: /kubernetes-vault
      volumes:
        - name: config-volume
          configMap:
            name: kubernetes-vault
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sample-app
  namespace: default
spec:
  replicas: 5
  selector:
    matchLabels:
      app: sample-app
  template:
    metadata:
      labels:
        app: sample-app
      annotations:
        pod.boostport.com/vault-approle: sample-app
        pod.boostport.com/vault-init-container: get-vault-token
    spec:
      initContainers:
        - name: get-vault-token
          image: boostport/kubernetes-vault-init:0.6.0
          env:
            - name: VAULT_ROLE_ID
              value: 00000000-0000-0000-0000-000000000000
          volumeMounts:
            - name: vault-token
              mountPath: /var/run/secrets/boostport.com
      containers:
        - name: sample-app
          image: boostport/kubernetes-vault-sample-app:0.6.0
          volumeMounts:
            - name: vault-token
              mountPath: /var/run/secrets/boostport.com
      volumes:
        - name: vault-token
          emptyDir: {}
