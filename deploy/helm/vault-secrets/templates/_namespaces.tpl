{{- /*
Not empty if the namespaces are checked. An installer who may create the guard has cluster-wide permissions, and so can usually
list namespaces. A parent chart may create the namespaces in the same release.
*/ -}}
{{- define "vault-secrets.checksNamespaces" -}}
{{- if kindIs "bool" .Values.checkNamespaces -}}
{{- if .Values.checkNamespaces }}yes{{ end -}}
{{- else if .Chart.IsRoot -}}
{{- include "vault-secrets.hasGuard" . -}}
{{- end -}}
{{- end -}}

{{- /*
Fails if an entry lists a namespace that is missing or terminating. Helm would otherwise apply the other objects, and then fail
at that namespace's Role. If the installer may not list namespaces, Helm's error shows this template's name, which is the value's.
*/ -}}
{{- define "vault-secrets.checkNamespaces" -}}
{{- /* Every cluster has namespaces, so an empty list means that there is no cluster, as in `helm template` and Argo CD. */ -}}
{{- with (lookup "v1" "Namespace" "" "").items -}}
{{- $phases := dict -}}
{{- range . }}{{ $_ := set $phases .metadata.name .status.phase }}{{ end -}}
{{- /* With --create-namespace, Helm creates the release's namespace after it has rendered the chart. */ -}}
{{- $_ := set $phases $.Release.Namespace "Active" -}}
{{- $states := dict -}}
{{- $steps := list -}}
{{- range $key, $entry := $.Values.secrets -}}
{{- $listed := default list ($entry).namespaces -}}
{{- $unusable := list -}}
{{- range $listed -}}
{{- if ne (get $phases .) "Active" -}}
{{- $unusable = append $unusable . -}}
{{- $_ := set $states . (printf "%s (%s)" . (ternary "terminating" "not found" (hasKey $phases .))) -}}
{{- end -}}
{{- end -}}
{{- if and $unusable (eq (len $unusable) (len $listed)) -}}
{{- $steps = append $steps (printf "remove the entry %s" $key) -}}
{{- else if $unusable -}}
{{- $steps = append $steps (printf "remove %s from the namespaces of the entry %s" (join ", " $unusable) $key) -}}
{{- end -}}
{{- end -}}
{{- if $steps -}}
{{- fail (join "\n" (list
  (printf "checkNamespaces: nothing was changed, because entries list these namespaces: %s." (values $states | sortAlpha | join ", "))
  "If a namespace is for a new team, create it or correct its name. Otherwise, make these changes under secrets in your values, and upgrade without --reuse-values:"
  (printf "  - %s" (join "\n  - " $steps))
  "Do this before anyone reuses a deleted namespace's name, or the new namespace gets the former team's secrets.")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
