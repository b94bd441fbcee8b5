{{- /* Not empty if the release has the cluster's writer of real Secrets. */ -}}
{{- define "kubernetes-vault.hasWriter" -}}
{{- if and .Values.realSecrets.enabled (include "kubernetes-vault.problems.writer" . | fromJsonArray | empty) }}yes{{ end -}}
{{- end -}}

{{- /* The name of its Deployment and its ConfigMap. */ -}}
{{- define "kubernetes-vault.writer.name" -}}
{{- include "kubernetes-vault.fullname" . | trunc 56 | trimSuffix "-" }}-writer
{{- end -}}

{{- /* Vault's role is bound to this name, and the leader knows the writer by it: CLUSTER_WRITER in src/shared/wire. */ -}}
{{- define "kubernetes-vault.writer.account" -}}
kubernetes-vault-writer
{{- end -}}

{{- define "kubernetes-vault.writer.selectorLabels" -}}
app.kubernetes.io/name: kubernetes-vault-writer
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- /* The CLI would take a pod with the controllers' `app` for a controller. */ -}}
{{- define "kubernetes-vault.writer.labels" -}}
{{- merge
  (include "kubernetes-vault.writer.selectorLabels" . | fromYaml)
  (dict "app" "kubernetes-vault-writer")
  (include "kubernetes-vault.commonLabels" . | fromYaml)
  | toYaml -}}
{{- end -}}

{{- define "kubernetes-vault.writer.podLabels" -}}
{{- $labels := include "kubernetes-vault.writer.labels" . | fromYaml -}}
{{- mergeOverwrite $labels (omit .Values.podLabels "app" "app.kubernetes.io/name" "boostport.com/app") | toYaml -}}
{{- end -}}

{{- /* The controllers' connection to Vault and their view of the namespaces, with the writer's own login. */ -}}
{{- define "kubernetes-vault.writer.config" -}}
{{- $config := pick (include "kubernetes-vault.config" . | fromYaml) "vault" "kubernetes" "namespaceRoles" "health" -}}
{{- $login := dict "mount" .Values.namespaceRoles.loginMount "role" .Values.realSecrets.role "tokenFile" "/var/run/secrets/kubernetes-vault-writer/token" -}}
{{- $vault := omit $config.vault "token" "tokenFile" "skipTokenRoleNameValidation" -}}
{{- set $config "vault" (set $vault "auth" (dict "kubernetes" $login)) | toYaml -}}
{{- end -}}

{{- define "kubernetes-vault.writer.files" -}}
{{- $files := dict
  "kubernetes-vault.yml" (printf "%s\n" (include "kubernetes-vault.writer.config" .))
  "writer.json" (toJson (dict
    "configMap" (printf "%s/%s" .Release.Namespace (include "kubernetes-vault.writer.name" .))
    "refresh" .Values.realSecrets.refresh
    "secrets" .Values.realSecrets.secrets)) -}}
{{- with .Values.vault.ca.pem }}{{ $_ := set $files "vault-ca.crt" . }}{{ end -}}
{{- toYaml $files -}}
{{- end -}}

{{- /*
extraEnv, extraVolumeMounts and extraVolumes, which can hold a proxy or a CA, as `env`, `mounts` and `volumes` in JSON.
This leaves out what only the controllers' configuration refers to, such as their token or Raft's data.
*/ -}}
{{- define "kubernetes-vault.writer.extras" -}}
{{- $controllers := toJson .Values.config -}}
{{- $own := include "kubernetes-vault.writer.config" . -}}
{{- $env := list -}}
{{- range .Values.extraEnv -}}
{{- $reference := printf `\$\{?%s\b` (regexQuoteMeta .name) -}}
{{- if or (regexMatch $reference $own) (not (regexMatch $reference $controllers)) }}{{ $env = append $env . }}{{ end -}}
{{- end -}}
{{- $mounts := list -}}
{{- $mounted := list -}}
{{- range .Values.extraVolumeMounts -}}
{{- $reference := printf `(?m)%s([/"']|$)` (toString .mountPath | trimSuffix "/" | regexQuoteMeta) -}}
{{- if or (regexMatch $reference (print $own "\n" (toJson $env))) (not (regexMatch $reference $controllers)) -}}
{{- $mounts = append $mounts . -}}
{{- $mounted = append $mounted .name -}}
{{- end -}}
{{- end -}}
{{- $volumes := list -}}
{{- range .Values.extraVolumes }}{{ if has .name $mounted }}{{ $volumes = append $volumes . }}{{ end }}{{ end -}}
{{- dict "env" $env "mounts" $mounts "volumes" $volumes | toJson -}}
{{- end -}}

{{- /*
Names the owner if the cluster has this cluster-wide object from another release or tool: (list $ object).
Helm refuses to install a chart with such an object. Without a cluster, as in Argo CD, lookup finds nothing.
*/ -}}
{{- define "kubernetes-vault.otherOwner" -}}
{{- $release := (first .).Release -}}
{{- $object := last . -}}
{{- with lookup $object.apiVersion $object.kind "" $object.metadata.name -}}
{{- $name := dig "annotations" "meta.helm.sh/release-name" "" .metadata -}}
{{- $namespace := dig "annotations" "meta.helm.sh/release-namespace" "" .metadata -}}
{{- if or (not $name) (ne (dig "labels" "app.kubernetes.io/managed-by" "" .metadata) "Helm") -}}
another tool
{{- else if or (ne $name $release.Name) (ne $namespace $release.Namespace) -}}
the release {{ $name }} in namespace {{ $namespace }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The definition of a VaultSecret. It has no label of the release, so that two installations render the same object. */ -}}
{{- define "kubernetes-vault.writer.crd" -}}
{{- $text := .Files.Get "files/real-secrets/crd.yaml" -}}
{{- $crd := fromYaml $text -}}
{{- $labels := merge (dict "app.kubernetes.io/managed-by" .Release.Service "app.kubernetes.io/component" "vaultsecrets") (omit .Values.commonLabels "app.kubernetes.io/instance") -}}
{{- $_ := set $crd.metadata "labels" $labels -}}
{{- $_ := set $crd.metadata "annotations" (dict "checksum/schema" (toJson $crd.spec | sha256sum)) -}}
{{- toJson $crd -}}
{{- end -}}

{{- /* The lines of NOTES.txt about the writer. */ -}}
{{- define "kubernetes-vault.writer.notes" -}}
{{- if include "kubernetes-vault.hasWriter" . }}

For a real Secret, a team applies this object, and `kubectl get vaultsecrets` shows the result:

     apiVersion: secret.boostport.com/v1
     kind: VaultSecret
     metadata: {name: settings}
     spec: {from: ./settings}
{{- $crd := include "kubernetes-vault.writer.crd" . | fromJson }}
{{- $name := $crd.metadata.name }}
{{- with $owner := include "kubernetes-vault.otherOwner" (list . $crd) }}
{{- $installed := lookup $crd.apiVersion $crd.kind "" $name }}
{{- if ne (dig "metadata" "annotations" "checksum/schema" "" $installed) (get $crd.metadata.annotations "checksum/schema") }}

!! The CustomResourceDefinition {{ $name }} differs from this version's, and belongs to {{ $owner }}.
   Unless that installs a newer version, hand it over to this release, and upgrade again:
     kubectl label --overwrite crd {{ $name }} app.kubernetes.io/managed-by=Helm
     kubectl annotate --overwrite crd {{ $name }} meta.helm.sh/release-name={{ $.Release.Name }} meta.helm.sh/release-namespace={{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
