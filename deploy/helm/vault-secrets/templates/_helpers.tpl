{{- /*
Tells this writer from all others in the namespace: the release's name, and the alias if this is a subchart with one.
A subchart can't see whether its parent has a second copy. The Secrets belong to the release, so they outlast a new name.
*/ -}}
{{- define "vault-secrets.instance" -}}
{{- $chart := .Values.nameOverride | default (ternary "vault-secrets" .Chart.Name .Chart.IsRoot) -}}
{{- $suffix := regexReplaceAll "[^a-z0-9]+" (lower $chart) "-" | trimAll "-" -}}
{{- $instance := ternary .Release.Name (printf "%s-%s" .Release.Name $suffix) (eq $chart "vault-secrets") -}}
{{- if gt (len $instance) 63 -}}
{{- fail (printf "nameOverride: %s is too long for a label; set a shorter name" $instance) -}}
{{- end -}}
{{- $instance -}}
{{- end -}}

{{- define "vault-secrets.name" -}}
{{- include "vault-secrets.instance" . }}-writer
{{- end -}}

{{- define "vault-secrets.labels" -}}
app.kubernetes.io/name: vault-secrets
app.kubernetes.io/instance: {{ include "vault-secrets.instance" . | quote }}
{{- end -}}

{{- /* The list that the writer reads, with all defaults: `Entry` in src/writer. */ -}}
{{- define "vault-secrets.entries" -}}
{{- if eq .Release.Namespace "kube-system" -}}
{{- fail "pods in kube-system get nothing from Vault: install this release in another namespace, and give its entries namespaces: [kube-system]" -}}
{{- end -}}
{{- /* Each entry is printed at once, because `append` would copy the whole list every time. */ -}}
{{- $separator := "" -}}
{{- $list := printf "%s/%s" .Release.Namespace (include "vault-secrets.name" .) -}}
[
{{- range $key, $entry := .Values.secrets -}}
{{- with $entry -}}
{{- $name := default $key .name -}}
{{- if gt (len $name) 253 -}}
{{- fail (printf "secrets.%s: a Secret's name can have 253 characters; set a shorter name" $key) -}}
{{- end -}}
{{- if hasPrefix "from-vault." $name -}}
{{- fail (printf "secrets.%s: pods ignore a real Secret with such a name; leave out from-vault." $key) -}}
{{- end -}}
{{- if eq (toString .type) "kubernetes.io/service-account-token" -}}
{{- fail (printf "secrets.%s.type: Kubernetes fills such a Secret itself; remove the type" $key) -}}
{{- end -}}
{{- $annotations := dict "secret.boostport.com/written-by" (printf "%s/%s" $.Release.Namespace $.Release.Name) -}}
{{- /* A tool that once made the Secret still counts it as its own after takeOver is removed, and would delete it. */ -}}
{{- $keep := dict
  "helm.sh/resource-policy" "keep"
  "kustomize.toolkit.fluxcd.io/prune" "disabled"
  "argocd.argoproj.io/sync-options" "Prune=false,Delete=false"
  "argocd.argoproj.io/compare-options" "IgnoreExtraneous" -}}
{{- /* In the list's format, takeOver is a boolean, so if-equal has a field of its own. */ -}}
{{- $takeOver := ternary (dict "takeOver" false "takeOverIfEqual" true) (dict "takeOver" (default false .takeOver)) (eq (toString .takeOver) "if-equal") -}}
{{- $separator }}{{ $separator = "," -}}
{{- toJson (merge $takeOver (ternary (dict) (dict "key" $key) (eq $key $name)) (pick . "valuesLike") (dict
  "name" $name
  "list" $list
  "namespaces" (default (list $.Release.Namespace) .namespaces)
  "type" (default "Opaque" .type)
  "labels" (merge (deepCopy (default dict .labels)) (dict "secret.boostport.com/release" $.Release.Name))
  "annotations" (merge $annotations (default dict .annotations) $keep)
  "from" (ternary (list .from) (default list .from) (kindIs "string" .from))
  "keys" (default dict .keys)
  "binaryKeys" (default dict .binaryKeys)
  "constants" (default dict .constants))) -}}
{{- end -}}
{{- end -}}
]
{{- end -}}

{{- /* For each namespace, the names of its Secrets with their entries' keys. */ -}}
{{- define "vault-secrets.byNamespace" -}}
{{- $byNamespace := dict -}}
{{- range $key, $entry := .Values.secrets -}}
{{- with $entry -}}
{{- $name := default $key .name -}}
{{- range default (list $.Release.Namespace) .namespaces -}}
{{- $keys := get $byNamespace . | default dict -}}
{{- if hasKey $keys $name -}}
{{- fail (printf "secrets.%s: the entry %s already writes the Secret %s/%s; remove one of them, or change its name or namespaces" $key (get $keys $name) . $name) -}}
{{- end -}}
{{- $_ := set $keys $name $key | set $byNamespace . -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $byNamespace -}}
{{- end -}}

{{- /* Not empty if the release includes the admission policy of guard.yaml. */ -}}
{{- define "vault-secrets.hasGuard" -}}
{{- if and .Values.guard (omit (include "vault-secrets.byNamespace" . | fromJson) .Release.Namespace) }}yes{{ end -}}
{{- end -}}

{{- /* Removes the nulls that Helm has left in a map. The API server would read a limit of null as 0. */ -}}
{{- define "vault-secrets.dropNulls" -}}
{{- range $key, $value := . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $ $key }}{{ else if kindIs "map" $value }}{{ include "vault-secrets.dropNulls" $value }}{{ end -}}
{{- end -}}
{{- end -}}

{{- /* The global pull secrets and the chart's own, as references. */ -}}
{{- define "vault-secrets.pullSecrets" -}}
{{- $secrets := list -}}
{{- /* The global value suits other charts too, so it may be a single secret, or have items that name none. */ -}}
{{- $global := (.Values.global).imagePullSecrets -}}
{{- range concat (ternary $global (list $global) (kindIs "slice" $global)) (default list .Values.imagePullSecrets) -}}
{{- $name := . -}}
{{- if kindIs "map" . }}{{ $name = .name }}{{ end -}}
{{- if and $name (kindIs "string" $name) }}{{ $secrets = append $secrets (dict "name" $name) }}{{ end -}}
{{- end -}}
{{- uniq $secrets | toJson -}}
{{- end -}}

{{- /* The pod's labels or annotations, with those of a value: (list $values "podLabels" own). */ -}}
{{- define "vault-secrets.podMetadata" -}}
{{- $given := get (first .) (index . 1) | default dict -}}
{{- range $key, $own := last . -}}
{{- if ne $own (dig $key $own $given) -}}
{{- fail (printf "%s: the chart sets %s itself; remove it%s" (index $ 1) $key (ternary ", and set refresh" "" (hasSuffix "refresh" $key))) -}}
{{- end -}}
{{- end -}}
{{- merge (last .) $given | toYaml -}}
{{- end -}}
