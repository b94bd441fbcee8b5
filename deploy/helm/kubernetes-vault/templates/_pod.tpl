{{- /* What all pods of the chart have in common: the controllers, the writer, the pod of `helm test`, and those of the upgrade check. */ -}}
{{- define "kubernetes-vault.podSettings" -}}
enableServiceLinks: false
{{- with include "kubernetes-vault.pullSecrets" (list . .Values.imagePullSecrets) | fromJsonArray }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- end -}}

{{- /* The variables that every configuration can use. */ -}}
{{- define "kubernetes-vault.podEnv" -}}
- name: KUBERNETES_NAMESPACE
  valueFrom:
    fieldRef:
      fieldPath: metadata.namespace
- name: POD_IP
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
{{- end -}}

{{- /* The variables and volumes are shared by the controllers and the pod of `helm test`. Both read the configuration. */ -}}
{{- define "kubernetes-vault.env" -}}
{{ include "kubernetes-vault.podEnv" . }}
{{- if .Values.injection.enabled }}
# The doctor then fails while the admission policy is not in effect.
- name: KUBERNETES_VAULT_INJECTION
  value: 'true'
{{- /* Unlike the ConfigMap, a variable stays with its pod during an upgrade. The kubelet turns $$ back into $. */}}
# The leader stops no pod while the admission policy gives new pods another address.
- name: KUBERNETES_VAULT_INJECTED_ADDR
  value: {{ get (include "kubernetes-vault.injection.env" . | fromJson) "VAULT_ADDR" | replace "$" "$$" | quote }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "kubernetes-vault.volumeMounts" -}}
- name: config
  mountPath: /kubernetes-vault
  readOnly: true
{{- with .Values.vault }}
{{- if or .auth.token.existingSecret .auth.approle.roleId (and .auth.kubernetes.role .auth.kubernetes.audience) }}
- name: token
  mountPath: /var/run/secrets/kubernetes-vault
  readOnly: true
{{- end }}
{{- end }}
{{- include "kubernetes-vault.connectionMounts" . }}
{{- with .Values.metrics }}
{{- if .tls.existingSecret }}
- name: metrics
  mountPath: /var/run/secrets/metrics
  readOnly: true
{{- end }}
{{- if or .clientCA.existingConfigMap .clientCA.existingSecret }}
- name: metrics-clients
  mountPath: /var/run/secrets/metrics-clients
  readOnly: true
{{- end }}
{{- end }}
{{- if eq .Values.election "raft" }}
{{- if .Values.cluster.existingSecret }}
- name: cluster
  mountPath: /var/run/secrets/cluster
  readOnly: true
{{- end }}
{{- if not (dig "raftDir" "" .Values.config) }}
- name: raft
  mountPath: /var/lib/kubernetes-vault
{{- end }}
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "kubernetes-vault.volumes" -}}
- name: config
  configMap:
    name: {{ include "kubernetes-vault.fullname" . | trunc 56 | trimSuffix "-" }}-config
{{- with .Values.vault }}
{{- if .auth.token.existingSecret }}
{{ include "kubernetes-vault.secretVolume" (list "token" .auth.token.existingSecret .auth.token.key "token") }}
{{- else if .auth.approle.roleId }}
{{ include "kubernetes-vault.secretVolume" (list "token" .auth.approle.existingSecret .auth.approle.key "secret-id") }}
{{- else if and .auth.kubernetes.role .auth.kubernetes.audience }}
{{ include "kubernetes-vault.tokenVolume" (list "token" .auth.kubernetes.audience) }}
{{- end }}
{{- end }}
{{- include "kubernetes-vault.connectionVolumes" . }}
{{- with .Values.metrics }}
{{- with .tls.existingSecret }}
- name: metrics
  secret:
    secretName: {{ . | quote }}
{{- end }}
{{- include "kubernetes-vault.caVolume" (list "metrics-clients" .clientCA) }}
{{- end }}
{{- if eq .Values.election "raft" }}
{{- with .Values.cluster }}
{{- if .existingSecret }}
{{ include "kubernetes-vault.secretVolume" (list "cluster" .existingSecret .key "keys") }}
{{- end }}
{{- if not (dig "raftDir" "" $.Values.config) }}
- name: raft
  emptyDir:
    sizeLimit: {{ .dataSize }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- /* Vault's CA and the client certificate. Each item begins with a line break. */ -}}
{{- define "kubernetes-vault.connectionMounts" -}}
{{- with .Values.vault }}
{{- if or .ca.existingConfigMap .ca.existingSecret }}
- name: vault-ca
  mountPath: /var/run/secrets/vault-ca
  readOnly: true
{{- end }}
{{- if .clientCertificate.existingSecret }}
- name: vault-client
  mountPath: /var/run/secrets/vault-client
  readOnly: true
{{- end }}
{{- end }}
{{- end -}}

{{- define "kubernetes-vault.connectionVolumes" -}}
{{- with .Values.vault }}
{{- include "kubernetes-vault.caVolume" (list "vault-ca" .ca) }}
{{- with .clientCertificate.existingSecret }}
- name: vault-client
  secret:
    secretName: {{ . | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{- /* A token of the pod's service account: (list volume audience). */ -}}
{{- define "kubernetes-vault.tokenVolume" -}}
- name: {{ first . }}
  projected:
    sources:
      - serviceAccountToken:
          audience: {{ last . | quote }}
          expirationSeconds: 3600
          path: token
{{- end -}}

{{- /* The probes of a container with a port named health. */ -}}
{{- define "kubernetes-vault.probes" -}}
{{- range $name := list "startupProbe" "livenessProbe" "readinessProbe" }}
{{- with get $.Values $name }}
{{- $own := dict "httpGet" (dict "path" (ternary "/readyz" "/healthz" (eq $name "readinessProbe")) "port" "health") }}
{{ $name }}:
  {{- ternary (merge (deepCopy .) $own) . (pick . "exec" "grpc" "tcpSocket" | empty) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{- /* One key of a Secret: (list volume secret key path). */ -}}
{{- define "kubernetes-vault.secretVolume" -}}
- name: {{ index . 0 }}
  secret:
    secretName: {{ index . 1 | quote }}
    items:
      - key: {{ index . 2 | quote }}
        path: {{ index . 3 }}
{{- end -}}

{{- /* ca.crt, of a ConfigMap or a Secret: (list volume source). */ -}}
{{- define "kubernetes-vault.caVolume" -}}
{{- $ca := index . 1 -}}
{{- if $ca.existingConfigMap }}
- name: {{ index . 0 }}
  configMap:
    name: {{ $ca.existingConfigMap | quote }}
    items:
      - key: {{ $ca.key | quote }}
        path: ca.crt
{{- else if $ca.existingSecret }}
{{ include "kubernetes-vault.secretVolume" (list (index . 0) $ca.existingSecret $ca.key "ca.crt") }}
{{- end }}
{{- end -}}

{{- /* The constraints. Those without a selector get that of the controllers. */ -}}
{{- define "kubernetes-vault.spread" -}}
{{- $own := dict "labelSelector" (dict "matchLabels" (include "kubernetes-vault.selectorLabels" . | fromYaml)) -}}
{{- if semverCompare ">=1.27-0" .Capabilities.KubeVersion.Version -}}
{{- /* Excludes old pods during an update. */ -}}
{{- $_ := set $own "matchLabelKeys" (list "pod-template-hash") -}}
{{- end -}}
{{- $constraints := list -}}
{{- range .Values.topologySpreadConstraints -}}
{{- $constraints = append $constraints (ternary . (merge (deepCopy .) (deepCopy $own)) (hasKey . "labelSelector")) -}}
{{- end -}}
{{- toYaml $constraints -}}
{{- end -}}

{{- /*
The controllers' affinity. The scheduler applies no preferred spread constraint to a node that lacks the label of one
of them, so without zone labels only this anti-affinity keeps the controllers apart. It is not a default in values.yaml,
which `helm upgrade --reuse-values` would leave out. GKE Autopilot refuses anti-affinity below 500m of CPU, and has zones.
*/ -}}
{{- define "kubernetes-vault.affinity" -}}
{{- $affinity := deepCopy .Values.affinity -}}
{{- if not (or (hasKey $affinity "podAntiAffinity") (.Capabilities.APIVersions.Has "auto.gke.io/v1")) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "kubernetes-vault.selectorLabels" . | fromYaml)) -}}
{{- if semverCompare ">=1.31-0" .Capabilities.KubeVersion.Version -}}
{{- /* Excludes old pods during an update. */ -}}
{{- $_ := set $term "matchLabelKeys" (list "pod-template-hash") -}}
{{- end -}}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) -}}
{{- else if not $affinity.podAntiAffinity -}}
{{- $_ := unset $affinity "podAntiAffinity" -}}
{{- end -}}
{{- toYaml $affinity -}}
{{- end -}}

{{- /*
Not empty if `helm test --logs` may delete a successful pod before it reads the log, as Helm does up to 4.0.4. This covers
all of 4.0, because some builds have no patch number. Others have a version that semverCompare refuses, such as v3.15+unreleased.
*/ -}}
{{- define "kubernetes-vault.helmDeletesBeforeLogs" -}}
{{- if regexMatch `^v(3|4\.0)\b` .Capabilities.HelmVersion.Version }}true{{ end -}}
{{- end -}}
