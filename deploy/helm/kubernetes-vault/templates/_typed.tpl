{{- /* Values that the objects can't have as they are typed. */ -}}
{{- define "kubernetes-vault.problems.typed" -}}
{{- $problems := list -}}
{{- $selector := include "kubernetes-vault.selectorLabels" . | fromYaml -}}
{{- range $key, $labels := dict
  "commonLabels" .Values.commonLabels
  "podLabels" .Values.podLabels
  "metrics.serviceMonitor.labels" .Values.metrics.serviceMonitor.labels
  "metrics.prometheusRule.labels" .Values.metrics.prometheusRule.labels
  "metrics.dashboard.labels" .Values.metrics.dashboard.labels -}}
{{- range $label, $own := $selector -}}
{{- if ne $own (dig $label $own $labels) -}}
{{- $problems = append $problems (printf "%s: the chart sets %s to %s, and selects its objects by it; remove that label" $key $label $own) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $key, $resources := dict "resources" .Values.resources "injection.resources" .Values.injection.resources "realSecrets.resources" .Values.realSecrets.resources -}}
{{- /* A placeholder, for a quantity or for a whole map, can't be compared. */ -}}
{{- $isComparable := and (kindIs "map" ($resources).limits) (kindIs "map" ($resources).requests) -}}
{{- range $name, $limit := ternary ($resources).limits dict $isComparable -}}
{{- $request := dig "requests" $name 0 $resources -}}
{{- if and (regexMatch "^[0-9.][0-9A-Za-z.+-]*$" (toString $limit)) (gt (include "kubernetes-vault.quantity" $request | float64) (include "kubernetes-vault.quantity" $limit | float64)) -}}
{{- $problems = append $problems (printf "%s.requests.%s: %v is more than the limit of %v; lower it, or raise %s.limits.%s" $key $name $request $limit $key $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $key, $image := pick .Values "image" "initImage" -}}
{{- if regexMatch "/.*:.*/|@.*@" (include "kubernetes-vault.image" (list $ $image)) -}}
{{- $problems = append $problems (printf "%s: has two registries or two digests; take the registry out of repository, and the digest out of tag" $key) -}}
{{- end -}}
{{- end -}}
{{- /* Many other charts have a switch in these. */ -}}
{{- $passedOn := pick .Values "startupProbe" "livenessProbe" "readinessProbe" "podSecurityContext" "securityContext" -}}
{{- range $key, $value := set $passedOn "injection.securityContext" .Values.injection.securityContext -}}
{{- if hasKey $value "enabled" -}}
{{- $problems = append $problems (printf "%s.enabled: Kubernetes has no such field; remove it. To leave out a probe, or one field of a security context, set that to null" $key) -}}
{{- end -}}
{{- end -}}
{{- $mode := index .Values.injection.env "CREDENTIALS_MODE" -}}
{{- if and $mode (not (kindIs "string" $mode)) (not (regexMatch "^[46][046][04]$" (toString $mode))) -}}
{{- $problems = append $problems (printf "injection.env.CREDENTIALS_MODE: Helm has read it as the number %v; put it in quotes" $mode) -}}
{{- end -}}
{{- $name := include "kubernetes-vault.fullname" . -}}
{{- if include "kubernetes-vault.hasControllers" . -}}
{{- if or (contains "." $name) (and (regexMatch "^[0-9]" $name) (include "kubernetes-vault.isBefore" (list . "1.36"))) -}}
{{- $problems = append $problems (printf "fullnameOverride: a Service cannot be named %s in this cluster; set a name that starts with a letter and has no dots" $name) -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* A quantity such as 64Mi, as a number. */ -}}
{{- define "kubernetes-vault.quantity" -}}
{{- $factors := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) -}}
{{- mulf (trimSuffix $unit (toString .)) (get $factors $unit) -}}
{{- end -}}
