{{- include "kubernetes-vault.fillValues" . -}}
{{- if include "kubernetes-vault.hasWriter" . -}}
{{- $name := include "kubernetes-vault.writer.name" . -}}
{{- $account := include "kubernetes-vault.writer.account" . -}}
{{- $rules := list
  (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get" "create" "patch"))
  (dict "apiGroups" (list "secret.boostport.com") "resources" (list "vaultsecrets") "verbs" (list "get" "list" "watch"))
  (dict "apiGroups" (list "secret.boostport.com") "resources" (list "vaultsecrets/status") "verbs" (list "patch"))
  (dict "apiGroups" (list "") "resources" (list "events") "verbs" (list "create" "patch"))
  (dict "apiGroups" (list "") "resources" (list "namespaces") "verbs" (list "list" "watch")) -}}
{{ include "kubernetes-vault.guardedRightOf" (list . "real-secrets" (dict "" $rules) $account "") }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.writer.labels" . | nindent 4 }}
automountServiceAccountToken: false
{{- if .Values.rbac.create }}
---
# During an upgrade two writers overlap, and each asks whether its configuration is still the current one.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.writer.labels" . | nindent 4 }}
rules:
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [{{ $name | quote }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.writer.labels" . | nindent 4 }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace | quote }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name | quote }}
{{- end }}
{{- end }}
