{{- /*
Fills in each value that is null, or missing after `helm upgrade --reuse-values`. The schema has refused those that
files/empty-values.json doesn't list. This changes .Values in place, and every template begins with it.
*/ -}}
{{- define "kubernetes-vault.fillValues" -}}
{{- /* Other charts share `global`, and a podAntiAffinity of null turns ours off. */ -}}
{{- include "kubernetes-vault.dropNulls" (omit .Values "global" "affinity") -}}
{{- range $path, $empty := .Files.Get "files/empty-values.json" | fromJson -}}
{{- $steps := splitList "." $path -}}
{{- $group := $.Values -}}
{{- range initial $steps }}{{ $group = ternary (index $group .) dict (hasKey $group .) }}{{ end -}}
{{- if kindIs "invalid" (index $group (last $steps)) }}{{ $_ := set $group (last $steps) $empty }}{{ end -}}
{{- end -}}
{{- end -}}

{{- /* Removes the nulls that Helm has left in a map. The API server would read a limit of null as 0. */ -}}
{{- define "kubernetes-vault.dropNulls" -}}
{{- range $key, $value := . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $ $key }}{{ else if kindIs "map" $value }}{{ include "kubernetes-vault.dropNulls" $value }}{{ end -}}
{{- end -}}
{{- end -}}
