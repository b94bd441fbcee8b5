apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  {{- with .Values.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
      annotations: {{- include "web.annotations" . | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - args: [serve]
          {{- include "web.container" . | nindent 10 }}
