{{/* The text of the alerts or the dashboard, with metrics.clusterLabel in place of the label "cluster". Takes the root and a path. */}}
{{- define "kubernetes-vault.monitoringFile" -}}
{{- $root := first . -}}
{{- $label := default "cluster" $root.Values.metrics.clusterLabel -}}
{{- regexReplaceAll `(by \(|[Ll]abels\.|\{\{)cluster` ($root.Files.Get (last .)) (print "${1}" $label) -}}
{{- end -}}
