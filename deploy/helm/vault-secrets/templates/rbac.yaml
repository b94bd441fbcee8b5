{{- if include "vault-secrets.checksNamespaces" . }}{{ include "vault-secrets.checkNamespaces" . }}{{ end -}}
{{- $account := include "vault-secrets.name" . -}}
{{- $name := printf "%s.%s" $account .Release.Namespace -}}
{{- $byNamespace := include "vault-secrets.byNamespace" . | fromJson -}}
{{- $_ := get $byNamespace .Release.Namespace | default dict | set $byNamespace .Release.Namespace -}}
{{- range $namespace, $secrets := $byNamespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "vault-secrets.labels" $ | nindent 4 }}
rules:
  {{- /* A rule with an empty list of names would apply to all Secrets. */}}
  {{- if $secrets }}
  # With resourceNames, `create` allows only a server-side apply of these names.
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: {{ keys $secrets | sortAlpha | toJson }}
    verbs: [get, create, patch]
  {{- end }}
  {{- if eq $namespace $.Release.Namespace }}
  # During an upgrade two writers overlap, and each asks whether its list is still the current one.
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [{{ $account | quote }}]
    verbs: [get]
  {{- end }}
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
