{{- /* Values with which the cluster's writer can't work. */ -}}
{{- define "kubernetes-vault.problems.writer" -}}
{{- $problems := list -}}
{{- if not .Values.realSecrets.enabled -}}
{{- if .Values.realSecrets.secrets -}}
{{- $problems = append $problems "realSecrets.secrets: nothing would write these Secrets; set realSecrets.enabled, or remove them" -}}
{{- end -}}
{{- else if not (include "kubernetes-vault.hasControllers" .) -}}
{{- $problems = append $problems "realSecrets.enabled: needs the controllers; turn it off, or set controllers.enabled" -}}
{{- else if not .Values.namespaceRoles.enabled -}}
{{- $problems = append $problems "realSecrets.enabled: the writer reads with each namespace's role, so it needs namespaceRoles.enabled; install with `kubernetes-vault apply` and real-secrets: true, or give each namespace its own writer with the chart vault-secrets" -}}
{{- else -}}
{{- if include "kubernetes-vault.isBefore" (list . "1.30") -}}
{{- $problems = append $problems (printf "realSecrets.enabled: needs Kubernetes 1.30 or later for the policy that guards the right to write Secrets, and this cluster has %s; turn it off, or upgrade the cluster" .Capabilities.KubeVersion.Version) -}}
{{- end -}}
{{- $account := include "kubernetes-vault.writer.account" . -}}
{{- if eq (include "kubernetes-vault.serviceAccountName" .) $account -}}
{{- $problems = append $problems (printf "serviceAccount.name: %s is the writer's service account, so the controllers could read every Secret; set another name" $account) -}}
{{- end -}}
{{- if deepEqual (include "kubernetes-vault.selectorLabels" . | fromYaml) (include "kubernetes-vault.writer.selectorLabels" . | fromYaml) -}}
{{- $problems = append $problems "nameOverride: the controllers would have the labels of the writer; set another name" -}}
{{- end -}}
{{- if eq (int .Values.health.port) 50000 -}}
{{- $problems = append $problems "health.port: the writer answers the leader on port 50000; set another port" -}}
{{- end -}}
{{- $problems = concat $problems (include "kubernetes-vault.problems.writersEntries" . | fromJsonArray) -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.problems.writersEntries" -}}
{{- $problems := list -}}
{{- range $key, $entry := .Values.realSecrets.secrets -}}
{{- $name := default $key .name -}}
{{- if gt (len $name) 253 -}}
{{- $problems = append $problems (printf "realSecrets.secrets.%s: a Secret's name can have 253 characters; set a shorter name" $key) -}}
{{- end -}}
{{- if hasPrefix "from-vault." $name -}}
{{- $problems = append $problems (printf "realSecrets.secrets.%s: pods ignore a real Secret with such a name; leave out from-vault." $key) -}}
{{- end -}}
{{- if has .type (list "kubernetes.io/service-account-token" "bootstrap.kubernetes.io/token") -}}
{{- $problems = append $problems (printf "realSecrets.secrets.%s.type: such a Secret gives access to the cluster, so the writer may not write it; remove the type" $key) -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}
