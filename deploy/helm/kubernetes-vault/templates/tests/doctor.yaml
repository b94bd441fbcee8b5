{{- include "kubernetes-vault.fillValues" . -}}
{{- if include "kubernetes-vault.hasControllers" . -}}
# For `helm test` and `kubernetes-vault apply`: checks everything that pods need to get their credentials.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "kubernetes-vault.fullname" . | trunc 56 | trimSuffix "-" }}-doctor
  namespace: {{ .Release.Namespace | quote }}
  labels:
    # Different from the controllers' name, so that the Service does not include this pod.
    app.kubernetes.io/name: kubernetes-vault-doctor
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
    {{- omit (include "kubernetes-vault.commonLabels" . | fromYaml) "app.kubernetes.io/name" "app.kubernetes.io/instance" | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    {{- /* Helm prints the report only with --logs, which fails if the pod is already deleted. */}}
    helm.sh/hook-delete-policy: before-hook-creation{{ if not (include "kubernetes-vault.helmDeletesBeforeLogs" .) }},hook-succeeded{{ end }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "kubernetes-vault.serviceAccountName" . | quote }}
  automountServiceAccountToken: true
  {{- include "kubernetes-vault.podSettings" . | nindent 2 }}
  {{- with .Values.affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: doctor
      image: {{ include "kubernetes-vault.image" (list . .Values.image) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [doctor, --config, /kubernetes-vault/kubernetes-vault.yml]
      env:
        {{- include "kubernetes-vault.env" . | nindent 8 }}
      {{- /* The probe never runs. It is for clusters that reject a pod without one. */}}
      readinessProbe: { tcpSocket: { port: {{ .Values.health.port }} }, initialDelaySeconds: 86400 }
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        {{- include "kubernetes-vault.volumeMounts" . | nindent 8 }}
  volumes:
    {{- include "kubernetes-vault.volumes" . | nindent 4 }}
{{- end }}
