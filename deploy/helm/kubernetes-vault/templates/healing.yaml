{{- include "kubernetes-vault.fillValues" . -}}
{{- if include "kubernetes-vault.heals" . -}}
{{- $rules := list
  (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "delete"))
  (dict "apiGroups" (list "") "resources" (list "resourcequotas") "verbs" (list "list"))
  (dict "apiGroups" (list "policy") "resources" (list "poddisruptionbudgets") "verbs" (list "list"))
  (dict "apiGroups" (list "apps") "resources" (list "deployments" "replicasets" "statefulsets" "daemonsets") "verbs" (list "get"))
  (dict "apiGroups" (list "batch") "resources" (list "jobs") "verbs" (list "get")) -}}
{{ include "kubernetes-vault.guardedRight" (list . "healing" (dict "" $rules)) }}
{{- end }}
