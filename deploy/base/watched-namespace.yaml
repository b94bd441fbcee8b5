# Lets the controllers watch pods, list Deployments, and read and write Events, in the namespace kubernetes.watchNamespace.
# For several namespaces, the component deploy/components/watch-by-regex replaces this.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubernetes-vault-pods
  namespace: default
  labels:
    app: kubernetes-vault
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  # Optional: without it, only the controller's log explains why a pod waits.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # Optional: without it, the leader of a large cluster needs longer to notice that a pod's secret is not current.
  - apiGroups: [""]
    resources: [events]
    verbs: [list, watch]
  # Optional: without it, a missing writer of real Secrets (the chart vault-secrets) is not reported.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  # Optional: without it, the leader can't verify a writer, so a real Secret gets no Events and starts no rollouts.
  - apiGroups: [authorization.k8s.io]
    resources: [localsubjectaccessreviews]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubernetes-vault-pods
  namespace: default
  labels:
    app: kubernetes-vault
subjects:
  - kind: ServiceAccount
    name: kubernetes-vault
    namespace: kubernetes-vault
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubernetes-vault-pods
