{{- include "kubernetes-vault.fillValues" . -}}
{{- if include "kubernetes-vault.hasWriter" . -}}
{{- $name := include "kubernetes-vault.writer.name" . -}}
{{- $files := include "kubernetes-vault.writer.files" . -}}
{{- $extras := include "kubernetes-vault.writer.extras" . | fromJson -}}
{{- $annotations := dict
  "checksum/config" (print $files (get .Values.podAnnotations "checksum/config") | sha256sum)
  "kubectl.kubernetes.io/default-container" "writer" -}}
{{- /* With one of ours, the controllers could patch this Deployment or delete its pod. The writer has no metrics. */ -}}
{{- range $key, $value := .Values.podAnnotations -}}
{{- if not (or (hasKey $annotations $key) (regexMatch `^(pod\.boostport\.com|prometheus\.io)/` $key)) }}{{ $_ := set $annotations $key $value }}{{ end -}}
{{- end -}}
{{- $env := include "kubernetes-vault.podEnv" . | fromYamlArray -}}
{{- $logLevel := dict "name" "LOG_LEVEL" "value" .Values.logLevel -}}
{{- range $extras.env }}{{ if eq .name "LOG_LEVEL" }}{{ $logLevel = dict }}{{ end }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.writer.labels" . | nindent 4 }}
data:
  {{- $files | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.writer.labels" . | nindent 4 }}
spec:
  replicas: 1
  # Recreate would wait forever for an old pod whose node is dead.
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      {{- include "kubernetes-vault.writer.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      annotations:
        {{- toYaml $annotations | nindent 8 }}
      labels:
        {{- include "kubernetes-vault.writer.podLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ include "kubernetes-vault.writer.account" . }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "kubernetes-vault.podSettings" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- /* A rule that gives each controller its own node could leave none for the writer. */}}
      {{- with omit .Values.affinity "podAntiAffinity" }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: writer
          image: {{ include "kubernetes-vault.image" (list . .Values.image) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/node, --disable-sigusr1, --max-semi-space-size=1, --v8-pool-size=1, /app/kubernetes-vault-writer.mjs]
          args: [/kubernetes-vault]
          env:
            {{- concat $env (list $logLevel) $extras.env | compact | toYaml | nindent 12 }}
          ports:
            - name: health
              containerPort: {{ .Values.health.port }}
            - name: leader
              containerPort: 50000
          {{- include "kubernetes-vault.probes" . | trim | nindent 10 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          resources:
            {{- toYaml .Values.realSecrets.resources | nindent 12 }}
          volumeMounts:
            - name: config
              mountPath: /kubernetes-vault
              readOnly: true
            - name: writer-token
              mountPath: /var/run/secrets/kubernetes-vault-writer
              readOnly: true
            {{- include "kubernetes-vault.connectionMounts" . | trim | nindent 12 }}
            {{- with $extras.mounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name | quote }}
        {{- include "kubernetes-vault.tokenVolume" (list "writer-token" .Values.realSecrets.audience) | nindent 8 }}
        {{- include "kubernetes-vault.connectionVolumes" . | trim | nindent 8 }}
        {{- with $extras.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
