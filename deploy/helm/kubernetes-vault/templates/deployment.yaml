{{- include "kubernetes-vault.fillValues" . -}}
{{- if include "kubernetes-vault.hasControllers" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "kubernetes-vault.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labels" . | nindent 4 }}
spec:
  # One is the leader, and the others are standbys: docs/explanation/elections.md.
  replicas: {{ .Values.replicas }}
  {{- with .Values.updateStrategy }}
  strategy:
    {{- ternary (omit . "rollingUpdate") . (eq (toString .type) "Recreate") | toYaml | nindent 4 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "kubernetes-vault.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      annotations:
        # A changed configuration causes a rolling update.
        {{- /* The controllers would load a new CA by themselves, but only a new pod shows Helm that it works. */}}
        checksum/config: {{ print (include "kubernetes-vault.config" .) (default "" .Values.vault.ca.pem) (get .Values.podAnnotations "checksum/config") | sha256sum }}
        kubectl.kubernetes.io/default-container: {{ dig "kubectl.kubernetes.io/default-container" "kubernetes-vault" .Values.podAnnotations | toYaml }}
        {{- with omit .Values.podAnnotations "checksum/config" "kubectl.kubernetes.io/default-container" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      labels:
        {{- include "kubernetes-vault.podLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ include "kubernetes-vault.serviceAccountName" . | quote }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "kubernetes-vault.podSettings" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with include "kubernetes-vault.affinity" . | fromYaml }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- include "kubernetes-vault.spread" . | nindent 8 }}
      {{- end }}
      containers:
        - name: kubernetes-vault
          image: {{ include "kubernetes-vault.image" (list . .Values.image) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [--config, /kubernetes-vault/kubernetes-vault.yml, --log-level, {{ .Values.logLevel }}]
          env:
            {{- include "kubernetes-vault.env" . | nindent 12 }}
          ports:
            - name: metrics
              containerPort: {{ .Values.metrics.port }}
            - name: health
              containerPort: {{ .Values.health.port }}
            - name: peer
              containerPort: {{ .Values.peerPort }}
            {{- with include "kubernetes-vault.reversePort" . }}
            - name: reverse
              containerPort: {{ . }}
            {{- end }}
            {{- if eq .Values.election "raft" }}
            # Also over TCP. Merging patches would drop a second entry with the same number.
            - name: gossip
              containerPort: {{ .Values.cluster.gossipPort }}
              protocol: UDP
            - name: raft
              containerPort: {{ .Values.cluster.raftPort }}
            {{- end }}
          {{- include "kubernetes-vault.probes" . | trim | nindent 10 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "kubernetes-vault.volumeMounts" . | nindent 12 }}
      volumes:
        {{- include "kubernetes-vault.volumes" . | nindent 8 }}
{{- end }}
