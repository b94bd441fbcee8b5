{{- $account := include "vault-secrets.name" . -}}
{{- $name := printf "%s.%s" $account .Release.Namespace -}}
{{- range $namespace, $secrets := include "vault-secrets.byNamespace" . | fromJson }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "vault-secrets.labels" $ | nindent 4 }}
rules:
  # With resourceNames, `create` allows only a server-side apply of these names.
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: {{ toJson $secrets }}
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "vault-secrets.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name | quote }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account | quote }}, namespace: {{ $.Release.Namespace | quote }} }
{{- end }}
