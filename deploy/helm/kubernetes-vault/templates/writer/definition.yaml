{{- include "kubernetes-vault.fillValues" . -}}
{{- if include "kubernetes-vault.hasWriter" . -}}
{{- $objects := list (include "kubernetes-vault.writer.crd" . | fromJson) -}}
{{- if .Values.rbac.create -}}
{{- /* Whoever has `edit` can write Secrets anyway. Only the writer may set a status. */ -}}
{{- $read := list "get" "list" "watch" -}}
{{- range $role, $verbs := dict "view" $read "edit" (concat $read (list "create" "update" "patch" "delete" "deletecollection")) -}}
{{- $labels := dict "app.kubernetes.io/component" "vaultsecrets" (print "rbac.authorization.k8s.io/aggregate-to-" $role) "true" "rbac.authorization.k8s.io/aggregate-to-admin" "true" -}}
{{- $objects = append $objects (dict
  "apiVersion" "rbac.authorization.k8s.io/v1"
  "kind" "ClusterRole"
  "metadata" (dict
    "name" (printf "%s:%s-vaultsecrets-%s" $.Release.Namespace (include "kubernetes-vault.fullname" $) $role)
    "labels" (include "kubernetes-vault.labelsWith" (list $ $labels) | fromYaml))
  "rules" (list (dict "apiGroups" (list "secret.boostport.com") "resources" (list "vaultsecrets") "verbs" $verbs))) -}}
{{- end -}}
{{- end -}}
{{- /* Deleting the definition would delete all VaultSecrets, and without the roles a team's deployment would fail at its own. */ -}}
{{- $keep := dict
  "helm.sh/resource-policy" "keep"
  "kustomize.toolkit.fluxcd.io/prune" "disabled"
  "argocd.argoproj.io/sync-options" "Prune=false,Delete=false"
  "argocd.argoproj.io/compare-options" "IgnoreExtraneous" -}}
{{- range $objects }}
{{- if not (include "kubernetes-vault.otherOwner" (list $ .)) }}
{{- $_ := set .metadata "annotations" (merge dict $keep (default dict .metadata.annotations)) }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- end }}
