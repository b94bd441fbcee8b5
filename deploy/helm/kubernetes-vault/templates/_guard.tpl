{{- /*
The policies and bindings of files/rollouts, for the controllers' service account: (list $ name suffix annotations).
`name` replaces kubernetes-vault-rollouts in each object's name, and `suffix` is appended.
*/ -}}
{{- define "kubernetes-vault.guard" -}}
{{- $root := index . 0 -}}
{{- $user := printf "system:serviceaccount:%s:%s" $root.Release.Namespace (include "kubernetes-vault.serviceAccountName" $root) -}}
{{- $objects := list -}}
{{- range $root.Files.Get "files/rollouts/guard.yaml" | splitList "\n---" -}}
{{- $object := fromYaml . -}}
{{- $name := print (index $ 1) (trimPrefix "kubernetes-vault-rollouts" $object.metadata.name) (index $ 2) -}}
{{- $labels := include "kubernetes-vault.labelsWith" (list $root (omit $object.metadata.labels "app")) | fromYaml -}}
{{- $metadata := dict "name" $name "labels" $labels "annotations" (merge dict (index $ 3) $object.metadata.annotations) -}}
{{- if eq $object.kind "ValidatingAdmissionPolicy" -}}
{{- $_ := set (first $object.spec.matchConditions) "expression" (printf "request.userInfo.username == %q" $user) -}}
{{- else -}}
{{- $_ := set $object.spec "policyName" $name -}}
{{- end -}}
{{- $objects = append $objects (set $object "metadata" $metadata) -}}
{{- end -}}
{{- toJson $objects -}}
{{- end -}}
