{{- /* The name of the Deployment, the Service and the leader's Lease. */ -}}
{{- define "kubernetes-vault.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- $full := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) -}}
{{- /* A Service's name can't have dots. Releases without a Service may already use them, and keep their names. */ -}}
{{- if include "kubernetes-vault.hasControllers" . }}{{ $full = replace "." "-" $full }}{{ end -}}
{{- /* A subchart's alias can have capitals and underscores. A placeholder must keep them. */ -}}
{{- if not (contains "$" $full) }}{{ $full = lower $full | replace "_" "-" }}{{ end -}}
{{- default $full .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- /* The name of cluster-wide objects. It differs from those of releases in other namespaces. */ -}}
{{- define "kubernetes-vault.clusterName" -}}
{{- printf "%s:%s-pods" .Release.Namespace (include "kubernetes-vault.fullname" .) -}}
{{- end -}}

{{- define "kubernetes-vault.serviceAccountName" -}}
{{- default (include "kubernetes-vault.fullname" .) .Values.serviceAccount.name -}}
{{- end -}}

{{- define "kubernetes-vault.selectorLabels" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- /* `app` is the label in deploy/base, so that your network policies work with both. */ -}}
{{- define "kubernetes-vault.commonLabels" -}}
{{- dict
  "app" .Chart.Name
  "app.kubernetes.io/version" .Chart.AppVersion
  "app.kubernetes.io/managed-by" .Release.Service
  "helm.sh/chart" (printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-")
  | merge (deepCopy .Values.commonLabels) | toYaml -}}
{{- end -}}

{{- define "kubernetes-vault.labels" -}}
{{- merge
  (include "kubernetes-vault.selectorLabels" . | fromYaml)
  (include "kubernetes-vault.commonLabels" . | fromYaml)
  | toYaml -}}
{{- end -}}

{{- /* The labels of an object that also has labels from the values: (list $ labels). */ -}}
{{- define "kubernetes-vault.labelsWith" -}}
{{- merge
  (include "kubernetes-vault.selectorLabels" (index . 0) | fromYaml)
  (deepCopy (index . 1))
  (include "kubernetes-vault.labels" (index . 0) | fromYaml)
  | toYaml -}}
{{- end -}}

{{- /* `kubernetes-vault status` finds the pods by `app`, or by a label of its own if the values or an alias have changed that. */ -}}
{{- define "kubernetes-vault.podLabels" -}}
{{- $labels := include "kubernetes-vault.labelsWith" (list . .Values.podLabels) | fromYaml -}}
{{- if ne $labels.app "kubernetes-vault" }}{{ $_ := set $labels "boostport.com/app" "kubernetes-vault" }}{{ end -}}
{{- toYaml $labels -}}
{{- end -}}

{{- /* A reference to an image: (list $ .Values.image). */ -}}
{{- define "kubernetes-vault.image" -}}
{{- $root := index . 0 -}}
{{- $image := index . 1 -}}
{{- $registry := default $root.Values.global.imageRegistry $image.registry | splitList "://" | last | trimSuffix "/" -}}
{{- /* A pushed chart knows its registry. A repository with a slash may name another. */ -}}
{{- if not (or $registry (contains "/" $image.repository)) -}}
{{- $registry = index $root.Chart.Annotations "imageRegistry" -}}
{{- end -}}
{{- $name := ternary $image.repository (printf "%s/%s" $registry $image.repository) (empty $registry) -}}
{{- if $image.digest -}}
{{- /* The digest decides what is pulled. A tag beside it is only for the reader. */ -}}
{{- $name }}{{ with $image.tag }}:{{ . }}{{ end }}@{{ $image.digest -}}
{{- else -}}
{{- printf "%s:%s" $name (default $root.Chart.AppVersion $image.tag) -}}
{{- end -}}
{{- end -}}

{{- /* The global pull secrets and these, as references: (list $ secrets). */ -}}
{{- define "kubernetes-vault.pullSecrets" -}}
{{- $secrets := list -}}
{{- /* The global value suits other charts too, so it may be a single secret, or have items that name none. */ -}}
{{- $global := (first .).Values.global.imagePullSecrets -}}
{{- range concat (ternary $global (list $global) (kindIs "slice" $global)) (last .) -}}
{{- $name := . -}}
{{- if kindIs "map" . }}{{ $name = .name }}{{ end -}}
{{- if and $name (kindIs "string" $name) }}{{ $secrets = append $secrets (dict "name" $name) }}{{ end -}}
{{- end -}}
{{- uniq $secrets | toJson -}}
{{- end -}}
