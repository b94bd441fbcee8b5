{{- include "kubernetes-vault.fillValues" . -}}
{{- if and .Values.rbac.create (include "kubernetes-vault.hasControllers" .) -}}
{{- $namespace := include "kubernetes-vault.watchedNamespace" . -}}
{{- $one := ne $namespace "" -}}
{{- $name := ternary (printf "%s-pods" (include "kubernetes-vault.fullname" .)) (include "kubernetes-vault.clusterName" .) $one -}}
# For watching pods, and writing Events about them. There are no rights on Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ ternary "Role" "ClusterRole" $one }}
metadata:
  name: {{ $name | quote }}
  {{- if $one }}
  namespace: {{ $namespace | quote }}
  {{- end }}
  labels:
    {{- include "kubernetes-vault.labels" . | nindent 4 }}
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
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ ternary "RoleBinding" "ClusterRoleBinding" $one }}
metadata:
  name: {{ $name | quote }}
  {{- if $one }}
  namespace: {{ $namespace | quote }}
  {{- end }}
  labels:
    {{- include "kubernetes-vault.labels" . | nindent 4 }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kubernetes-vault.serviceAccountName" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ ternary "Role" "ClusterRole" $one }}
  name: {{ $name | quote }}
{{- end }}
