{{- if .Values.shared -}}
{{- fail (join "\n" (list
  "shared: the cluster's writer has replaced the shared writer. The installed release keeps working until you have moved its Secrets, which changes none of them:"
  "  1. Add real-secrets: true to the access file, and run kubernetes-vault apply."
  "  2. Apply a VaultSecret with takeOver: if-equal for each entry. kubernetes-vault convert writes them from this release's values file."
  "  3. Wait until they are ready: kubectl wait vaultsecrets.secret.boostport.com --all -A --for=condition=Ready"
  (printf "  4. Uninstall this release: helm uninstall %s -n %s" .Release.Name .Release.Namespace)
  "See docs/how-to/real-secrets.md#move-a-secret-between-writers.")) -}}
{{- end -}}
{{- $name := include "vault-secrets.name" . -}}
{{- $entries := include "vault-secrets.entries" . -}}
{{- $maxBytes := 1048576 -}}
{{- if gt (len $entries) $maxBytes -}}
{{- fail (printf "secrets: the list of entries takes %d bytes, and a ConfigMap holds only %d; divide the entries among several releases" (len $entries) $maxBytes) -}}
{{- end -}}
{{- $registry := (.Values.global).imageRegistry | default (index .Chart.Annotations "imageRegistry") | splitList "://" | last | trimSuffix "/" -}}
{{- $values := omit .Values "global" "secrets" -}}
{{- include "vault-secrets.dropNulls" $values -}}
{{- $_ := include "vault-secrets.pullSecrets" . | fromJsonArray | set $values "imagePullSecrets" -}}
{{- if not (or $registry .Values.image) -}}
{{- fail "global.imageRegistry: is required; set it to the registry from your access file, or set image" -}}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vault-secrets.labels" . | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vault-secrets.labels" . | nindent 4 }}
data:
  .kubernetes-secrets.json: {{ toJson $entries }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vault-secrets.labels" . | nindent 4 }}
spec:
  replicas: 1
  # Recreate would wait forever for an old pod whose node is dead. With maxUnavailable: 1, `helm --wait` of Helm 3 would
  # wait for no pod at all.
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      {{- include "vault-secrets.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "vault-secrets.podMetadata" (list $values "podLabels" (include "vault-secrets.labels" . | fromYaml)) | nindent 8 }}
      annotations:
        {{- include "vault-secrets.podMetadata" (list $values "podAnnotations" (dict
          "checksum/secrets" (sha256sum $entries)
          "kubectl.kubernetes.io/default-container" "kubernetes-vault"
          "pod.boostport.com/vault-templates" $name
          "pod.boostport.com/vault-renew" "true"
          "pod.boostport.com/vault-refresh" (default "1m" .Values.refresh))) | nindent 8 }}
    spec:
      serviceAccountName: {{ $name | quote }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- range $key, $value := pick $values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      {{- with $values.podSecurityContext }}
      securityContext: {{ toJson . }}
      {{- end }}
      containers:
        # The sidecar that kubernetes-vault adds does the work. This container only waits, and its probe asks the writer.
        - name: idle
          image: {{ .Values.image | default (printf "%s/kubernetes-vault-init:%s" $registry .Chart.AppVersion) | quote }}
          command: [/usr/bin/node, --disable-sigusr1, --v8-pool-size=1, --eval, "process.on('SIGTERM', () => process.exit()); setInterval(() => {}, 1e9)"]
          readinessProbe:
            httpGet:
              path: /livez/secrets
              port: {{ get (default dict $values.podAnnotations) "pod.boostport.com/vault-init-port" | default 50000 }}
              scheme: HTTPS
            periodSeconds: 5
            timeoutSeconds: 3
          resources: {{ default dict $values.resources | toJson }}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
