{{- include "kubernetes-vault.fillValues" . -}}
{{- /* `helm upgrade --reuse-values` of an older release has no `rollouts`. */ -}}
{{- if and (.Values.rollouts).enabled (include "kubernetes-vault.problems.rollouts" . | fromJsonArray | empty) -}}
{{- $workloadsRule := dict "apiGroups" (list "apps") "resources" (list "deployments" "statefulsets" "daemonsets") "verbs" (list "get" "patch") -}}
{{- $recordRule := dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list "kubernetes-vault-versions") "verbs" (list "list" "create" "patch") -}}
{{ include "kubernetes-vault.guardedRight" (list . "rollouts" (dict "" (list $workloadsRule) "-record" (list $recordRule))) }}
{{- end }}
