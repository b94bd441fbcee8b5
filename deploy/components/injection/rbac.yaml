# Optional: lets `kubernetes-vault doctor` name the nodes whose kubelet is too old for variables.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubernetes-vault-nodes
  labels:
    app: kubernetes-vault
rules:
  - apiGroups: ['']
    resources: [nodes]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubernetes-vault-nodes
  labels:
    app: kubernetes-vault
subjects:
  - kind: ServiceAccount
    name: kubernetes-vault
    namespace: kubernetes-vault
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kubernetes-vault-nodes
