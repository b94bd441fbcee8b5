{{- include "kubernetes-vault.fillValues" . -}}
{{- with .Values.networkPolicy.controllers -}}
{{- if and .enabled (include "kubernetes-vault.hasControllers" $) -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kubernetes-vault.fullname" $ | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: {{ $.Release.Name | quote }}
    # The doctor of `helm test` can connect to what the controllers can connect to.
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: [{{ index (include "kubernetes-vault.selectorLabels" $ | fromYaml) "app.kubernetes.io/name" | quote }}, kubernetes-vault-doctor]
  policyTypes: [Ingress{{ if .egress }}, Egress{{ end }}]
  ingress:
    # The other controllers, for the leader election.
    - from:
        - podSelector:
            matchLabels:
              {{- include "kubernetes-vault.selectorLabels" $ | nindent 14 }}
      ports:
        - port: {{ $.Values.peerPort }}
        {{- if eq $.Values.election "raft" }}
        - port: {{ $.Values.cluster.gossipPort }}
          protocol: UDP
        - port: {{ $.Values.cluster.gossipPort }}
        - port: {{ $.Values.cluster.raftPort }}
        {{- end }}
    # Health probes come from the kubelet, which no selector matches.
    - ports:
        - port: {{ $.Values.health.port }}
    - ports:
        - port: {{ $.Values.metrics.port }}
      {{- with .metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with include "kubernetes-vault.reversePort" $ }}
    # Pods that admit no connections open one for their push.
    - from:
        - namespaceSelector: {}
      ports:
        - port: {{ . }}
    {{- end }}
  {{- with .egress }}
  egress:
    {{- toYaml . | nindent 4 }}
    # The other controllers, whose ingress rules decide about the ports.
    - to:
        - podSelector:
            matchLabels:
              {{- include "kubernetes-vault.selectorLabels" $ | nindent 14 }}
    {{- if $.Values.realSecrets.enabled }}
    # The leader polls the cluster's writer.
    - to:
        - podSelector:
            matchLabels:
              {{- include "kubernetes-vault.writer.selectorLabels" $ | nindent 14 }}
      ports:
        - port: 50000
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- range .Values.networkPolicy.apps }}
{{- $port := int (default 50000 .port) }}
---
# Only the controllers can connect to the init containers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ printf "%s-%d" (include "kubernetes-vault.fullname" $ | trunc 57 | trimSuffix "-") $port | quote }}
  namespace: {{ .namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labels" $ | nindent 4 }}
spec:
  podSelector:
    {{- toYaml (.podSelector | default dict) | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ $.Release.Namespace | quote }}
          podSelector:
            matchLabels:
              {{- include "kubernetes-vault.selectorLabels" $ | nindent 14 }}
      ports:
        - port: {{ $port }}
    {{- if dig "allowOtherPorts" true . }}
    # All other ports stay open for everyone.
    - ports:
        - protocol: UDP
        - protocol: SCTP
        {{- range .ports }}
        - port: {{ . }}
        {{- else }}
        - port: 1
          endPort: {{ sub $port 1 }}
        - port: {{ add $port 1 }}
          endPort: 65535
        # Some network plugins ignore endPort. There, at least the most common ports stay open.
        {{- range without (list 80 443 3000 3306 5000 5432 5672 6379 8000 8080 8081 8443 9000 9090 9092 9200 27017) $port }}
        - port: {{ . }}
        {{- end }}
        {{- end }}
    {{- end }}
{{- end }}
