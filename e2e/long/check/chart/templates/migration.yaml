{{- if .Values.migrationHook }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-migrate
  annotations:
    helm.sh/hook: {{ .Values.migrationHook }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: { app: migrate }
      annotations: {{- include "web.annotations" . | nindent 8 }}
    spec:
      restartPolicy: Never
      containers:
        - {{- include "web.container" . | nindent 10 }}
{{- end }}
