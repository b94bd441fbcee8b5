{{- include "kubernetes-vault.fillValues" . -}}
{{- if and (include "kubernetes-vault.hasWriter" .) .Values.networkPolicy.controllers.enabled -}}
{{- $egress := .Values.networkPolicy.controllers.egress -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kubernetes-vault.writer.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.writer.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kubernetes-vault.writer.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress{{ if $egress }}, Egress{{ end }}]
  ingress:
    # The writer's answer to the leader names the Secrets and paths of all teams.
    - from:
        - podSelector:
            matchLabels:
              {{- include "kubernetes-vault.selectorLabels" . | nindent 14 }}
      ports:
        - port: 50000
    # Health probes come from the kubelet, which no selector matches.
    - ports:
        - port: {{ .Values.health.port }}
  {{- with $egress }}
  egress:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
