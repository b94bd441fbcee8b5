{{- /*
The controllers' configuration: `config`, merged with the other values. _validate.tpl refuses keys that are set in both.
*/ -}}
{{- define "kubernetes-vault.config" -}}
{{- $config := dict
  "vault" (include "kubernetes-vault.config.vault" . | fromYaml)
  "kubernetes" (dict
    "watchNamespace" .Values.watchNamespace
    "serviceNamespace" .Release.Namespace
    "service" (include "kubernetes-vault.fullname" .))
  "prometheus" (include "kubernetes-vault.config.prometheus" . | fromYaml)
  "health" (dict "port" .Values.health.port)
  "peerPort" .Values.peerPort
-}}
{{- if not .Values.authorization.allowAll -}}
{{- /* Always a list: without it, every pod could get every AppRole. */ -}}
{{- $rules := list -}}
{{- range .Values.authorization.rules }}{{ $rules = append $rules (omit . "roleIds") }}{{ end -}}
{{- $_ := set $config "authorization" (dict "rules" $rules) -}}
{{- end -}}
{{- if ne (int .Values.status.port) 9180 -}}
{{- $_ := set $config "status" .Values.status -}}
{{- end -}}
{{- if .Values.tokens.keepAlive -}}
{{- $_ := set $config "tokens" (dict "keepAlive" true) -}}
{{- end -}}
{{- if .Values.namespaceRoles.enabled -}}
{{- $_ := set $config "namespaceRoles" (omit .Values.namespaceRoles "enabled") -}}
{{- end -}}
{{- if .Values.rollouts.enabled -}}
{{- $rollouts := deepCopy .Values.rollouts -}}
{{- range list "maxChecksPerSecond" "maxConcurrent" "minLifetime" "leaseMounts" }}{{ if not (get $rollouts .) }}{{ $_ := unset $rollouts . }}{{ end }}{{ end -}}
{{- $_ := set $config "rollouts" $rollouts -}}
{{- end -}}
{{- if include "kubernetes-vault.heals" . -}}
{{- $_ := set $config "healing" (dict "enabled" true) -}}
{{- end -}}
{{- if .Values.realSecrets.enabled -}}
{{- $_ := set $config "realSecrets" (dict "enabled" true) -}}
{{- end -}}
{{- if eq .Values.election "raft" -}}
{{- $_ := set $config "election" "raft" -}}
{{- $_ := set $config "cluster" (include "kubernetes-vault.config.cluster" . | fromYaml) -}}
{{- end -}}
{{- mergeOverwrite (deepCopy .Values.config) $config | toYaml -}}
{{- end -}}

{{- /* Not empty if the release has controllers. */ -}}
{{- define "kubernetes-vault.hasControllers" -}}
{{- if .Values.controllers.enabled }}yes{{ end -}}
{{- end -}}

{{- /* Not empty if the controllers replace missed pods. Without the admission policy, a replacement would not help. */ -}}
{{- define "kubernetes-vault.heals" -}}
{{- if and .Values.healing.enabled .Values.injection.enabled (include "kubernetes-vault.hasControllers" .) }}yes{{ end -}}
{{- end -}}

{{- /* The port for the pods' reverse connections, or empty. */ -}}
{{- define "kubernetes-vault.reversePort" -}}
{{- if .Values.namespaceRoles.enabled }}{{ int .Values.namespaceRoles.reversePort | default "" }}{{ end -}}
{{- end -}}

{{- /* The watched namespace. Empty if there can be several: these take a ClusterRole. */ -}}
{{- define "kubernetes-vault.watchedNamespace" -}}
{{- /* Unlike `join`, `toJson` writes a long number without an exponent. */ -}}
{{- $watched := toJson .Values.watchNamespace | trimAll "[]\" " | lower -}}
{{- if regexMatch "^[a-z0-9-]+$" $watched }}{{ $watched }}{{ end -}}
{{- end -}}

{{- define "kubernetes-vault.config.vault" -}}
{{- with .Values.vault -}}
addr: {{ .addr | quote }}
{{- if .auth.token.existingSecret }}
tokenFile: /var/run/secrets/kubernetes-vault/token
{{- end }}
{{- if .auth.kubernetes.role }}
auth:
  kubernetes:
    role: {{ .auth.kubernetes.role | quote }}
    mount: {{ .auth.kubernetes.mount | quote }}
    {{- if .auth.kubernetes.audience }}
    tokenFile: /var/run/secrets/kubernetes-vault/token
    {{- end }}
{{- else if .auth.approle.roleId }}
auth:
  approle:
    roleId: {{ .auth.approle.roleId | quote }}
    secretIdFile: /var/run/secrets/kubernetes-vault/secret-id
    mount: {{ .auth.approle.mount | quote }}
{{- end }}
{{- if or .ca.existingConfigMap .ca.existingSecret .ca.pem .clientCertificate.existingSecret .tlsServerName }}
tls:
  {{- with .tlsServerName }}
  serverName: {{ quote . }}
  {{- end }}
  {{- if or .ca.existingConfigMap .ca.existingSecret }}
  caCert: /var/run/secrets/vault-ca/ca.crt
  {{- else if .ca.pem }}
  caCert: /kubernetes-vault/vault-ca.crt
  {{- end }}
  {{- if .clientCertificate.existingSecret }}
  clientCert: /var/run/secrets/vault-client/tls.crt
  clientKey: /var/run/secrets/vault-client/tls.key
  {{- end }}
{{- end }}
{{- end -}}
{{- end -}}

{{- define "kubernetes-vault.config.cluster" -}}
{{- with .Values.cluster -}}
{{- if .existingSecret }}
keyFile: /var/run/secrets/cluster/keys
{{- end }}
gossipPort: {{ .gossipPort }}
raftPort: {{ .raftPort }}
{{- end -}}
{{- end -}}

{{- define "kubernetes-vault.config.prometheus" -}}
{{- with .Values.metrics -}}
port: {{ .port }}
{{- if or .tls.existingSecret .tls.vaultMount }}
tls:
  {{- if .tls.existingSecret }}
  certFile: /var/run/secrets/metrics/tls.crt
  certKey: /var/run/secrets/metrics/tls.key
  {{- else }}
  vaultCertBackend: {{ .tls.vaultMount | quote }}
  vaultCertRole: {{ .tls.vaultRole | quote }}
  {{- end }}
  {{- if .clientCA.vaultMounts }}
  vaultCABackends: {{ toJson .clientCA.vaultMounts }}
  {{- else if or .clientCA.existingConfigMap .clientCA.existingSecret }}
  caCert: /var/run/secrets/metrics-clients/ca.crt
  {{- end }}
{{- end }}
{{- end -}}
{{- end -}}
