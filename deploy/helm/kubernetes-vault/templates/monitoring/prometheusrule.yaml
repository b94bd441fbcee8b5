{{- include "kubernetes-vault.fillValues" . -}}
{{- with .Values.metrics.prometheusRule -}}
{{- if and .enabled (include "kubernetes-vault.hasControllers" $) -}}
{{- $disabled := .disabledAlerts -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kubernetes-vault.fullname" $ | quote }}
  namespace: {{ default $.Release.Namespace .namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labelsWith" (list $ .labels) | nindent 4 }}
spec:
  groups:
    {{- range (include "kubernetes-vault.monitoringFile" (list $ "files/alerts.yaml") | fromYaml).groups }}
    - name: {{ .name }}
      {{- $rules := list }}
      {{- range .rules }}
      {{- if not (has .alert $disabled) }}
      {{- $rules = append $rules . }}
      {{- end }}
      {{- end }}
      rules:
        {{- toYaml $rules | nindent 8 }}
    {{- end }}
{{- end }}
{{- end }}
