{{- include "kubernetes-vault.fillValues" . -}}
{{- with .Values.metrics.dashboard -}}
{{- if and .enabled (include "kubernetes-vault.hasControllers" $) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kubernetes-vault.fullname" $ | trunc 53 | trimSuffix "-" }}-dashboard
  namespace: {{ default $.Release.Namespace .namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labelsWith" (list $ .labels) | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  kubernetes-vault.json: |-
    {{- include "kubernetes-vault.monitoringFile" (list $ "files/dashboard.json") | nindent 4 }}
{{- end }}
{{- end }}
