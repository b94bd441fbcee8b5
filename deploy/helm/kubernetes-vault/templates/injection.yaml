{{- include "kubernetes-vault.fillValues" . -}}
{{- /* `helm upgrade --reuse-values` of an older release has no `injection`. */ -}}
{{- if (.Values.injection).enabled -}}
{{- $name := include "kubernetes-vault.injection.name" . -}}
{{- range $file := list "policy" "warnings" "bindings" }}
{{- range $.Files.Get (printf "files/injection/%s.yaml" $file) | splitList "\n---" }}
---
{{ include "kubernetes-vault.injection.object" (list $ . $name dict) }}
{{- end }}
{{- end }}
{{- range $suffix := list "event-warnings" "repair" }}
{{- range list "policy" "binding" }}
{{- $text := $.Files.Get (printf "files/injection/%s/%s.yaml" $suffix .) }}
---
{{ include "kubernetes-vault.injection.object" (list $ $text (printf "%s-%s" $name $suffix) dict) }}
{{- end }}
{{- end }}

{{- if eq (include "kubernetes-vault.injection.settings" . | fromJson).agentAnnotations "true" }}
{{- $name = printf "%s-agent-annotations" $name }}
{{- $labels := dict "app.kubernetes.io/component" "agent-annotations" }}
{{- $items := list }}
{{- range list "policy" "binding" }}
{{- $text := $.Files.Get (printf "files/injection/agent-annotations/%s.yaml" .) }}
{{- $items = append $items (include "kubernetes-vault.injection.object" (list $ $text $name $labels) | fromYaml) }}
{{- end }}
{{- /* An older `kubernetes-vault inject --policy` takes the file's first policy with a condition `watched` for ours. */}}
{{- $_ := set (first (first $items).spec.matchConditions) "name" "watched-namespace" }}
---
# Helm applies objects in the order of their kinds, so a List comes before the other policies. In an upgrade from a
# release in which one policy served both kinds of annotations, these two must exist before that policy changes.
apiVersion: v1
kind: List
metadata:
  name: {{ $name }}
items:
  {{- toYaml $items | nindent 2 }}
{{- end }}
{{- end }}
