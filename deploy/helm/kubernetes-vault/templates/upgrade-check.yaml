{{- include "kubernetes-vault.fillValues" . -}}
{{- $deadline := 120 -}}
{{- range $index, $check := include "kubernetes-vault.upgradeCheck" . | fromJsonArray }}
{{- if not .skipped }}
{{- /* Helm's error has only the pod's name, so the name says which image it is, with its tag or digest. */}}
{{- $version := regexReplaceAll "[^a-z0-9]+" (splitList ":" .image | last | lower) "-" }}
{{- $prefix := include "kubernetes-vault.fullname" $ | trunc 26 | trimSuffix "-" }}
{{- /* These differ from the controllers' labels, so that no Service, disruption budget or anti-affinity selects the pod. */}}
{{- $labels := dict "app" "kubernetes-vault-upgrade-check" "app.kubernetes.io/name" "kubernetes-vault-upgrade-check" }}
{{- /* A mesh's proxy would keep the pod running. */}}
{{- $_ := set $labels "sidecar.istio.io/inject" "false" }}
---
# Starts a new image before `helm upgrade` changes anything. It connects to nothing, so it also works while Vault is down.
apiVersion: v1
kind: Pod
metadata:
  name: {{ printf "%s-pull-%s-image-%s" $prefix .role $version | trunc 63 | trimSuffix "-" | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "kubernetes-vault.labelsWith" (list $ $.Values.podLabels) | fromYaml | merge $labels | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    {{- /* Before the hooks of the guards, which create objects. */}}
    helm.sh/hook-weight: {{ sub $index 2 | quote }}
    {{- /* Not even an uninstall would delete a failed pod. Its Events remain, and show the cause. */}}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
    linkerd.io/inject: disabled
spec:
  restartPolicy: Never
  {{- /* The kubelet never gives up on a pull by itself. */}}
  activeDeadlineSeconds: {{ $deadline }}
  terminationGracePeriodSeconds: 0
  {{- /* The service account may list pull secrets. One that this upgrade creates doesn't exist yet, and would list none. */}}
  {{- with lookup "v1" "ServiceAccount" $.Release.Namespace (include "kubernetes-vault.serviceAccountName" $) }}
  serviceAccountName: {{ .metadata.name | quote }}
  {{- end }}
  automountServiceAccountToken: false
  {{- include "kubernetes-vault.podSettings" $ | nindent 2 }}
  {{- with $.Values.priorityClassName }}
  priorityClassName: {{ . | quote }}
  {{- end }}
  {{- /* With the controllers' anti-affinity, the pod would fit nowhere if each node has a controller. */}}
  {{- with get $.Values.affinity "nodeAffinity" }}
  affinity:
    nodeAffinity:
      {{- toYaml . | nindent 6 }}
  {{- end }}
  containers:
    - name: {{ .role }}
      image: {{ .image | quote }}
      {{- /* The admission policy sets no pull policy for the init container. */}}
      {{- if eq .role "controller" }}
      imagePullPolicy: {{ $.Values.image.pullPolicy }}
      {{- end }}
      args: [version]
      {{- /* The probe never runs. It is for clusters that reject a pod without one. */}}
      readinessProbe: { tcpSocket: { port: {{ $.Values.health.port }} }, initialDelaySeconds: {{ $deadline }} }
      securityContext:
        {{- toYaml $.Values.securityContext | nindent 8 }}
      resources:
        {{- toYaml $.Values.resources | nindent 8 }}
{{- end }}
{{- end }}
