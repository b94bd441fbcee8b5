{{- /* `helm upgrade --reuse-values` of an older release has no `injection`. */ -}}
{{- if (.Values.injection).enabled -}}
{{- $policy := .Files.Get "files/injection/policy.yaml" | fromYaml -}}
{{- $warnings := .Files.Get "files/injection/warnings.yaml" | fromYaml -}}
{{- $settings := include "kubernetes-vault.injection.settings" . | fromJson -}}
{{- range concat $policy.spec.variables $policy.spec.matchConditions $warnings.spec.matchConditions -}}
{{- $_ := set . "expression" (get $settings .name | default .expression) -}}
{{- end -}}
{{- $selector := $policy.spec.matchConstraints.namespaceSelector -}}
{{- $_ := set (first $selector.matchExpressions) "values" (list "kube-system" .Release.Namespace | uniq) -}}
{{- $_ := set $warnings.spec.matchConstraints "namespaceSelector" $selector -}}
{{- $_ := set $warnings.spec "variables" $policy.spec.variables -}}

{{- /* The objects are cluster-wide, and their name is in every warning: as short as it can be unique. */ -}}
{{- $name := list (include "kubernetes-vault.fullname" .) .Release.Namespace | uniq | join "." -}}
{{- $objects := list $policy $warnings -}}
{{- range .Files.Get "files/injection/bindings.yaml" | splitList "\n---" -}}
{{- $objects = append $objects (mergeOverwrite (fromYaml .) (dict "spec" (dict "policyName" $name))) -}}
{{- end -}}
{{- range $objects }}
---
{{ set . "metadata" (dict "name" $name "labels" (include "kubernetes-vault.labels" $ | fromYaml)) | toYaml }}
{{- end }}
{{- end }}
