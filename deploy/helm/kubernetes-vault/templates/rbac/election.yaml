{{- include "kubernetes-vault.fillValues" . -}}
{{- if and .Values.rbac.create (include "kubernetes-vault.hasControllers" .) -}}
{{- $name := include "kubernetes-vault.fullname" . -}}
# For the leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labels" . | nindent 4 }}
rules:
  # The leader holds the first Lease. The second one identifies the Raft cluster (election: raft).
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name | quote }}, {{ printf "%s-cluster" $name | quote }}]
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
  {{- if .Values.realSecrets.enabled }}
  # For following the cluster's writer, even if this namespace isn't watched.
  - apiGroups: ['']
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labels" . | nindent 4 }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kubernetes-vault.serviceAccountName" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name | quote }}
{{- end }}
