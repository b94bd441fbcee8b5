{{/* Charts either copy annotations, as that of `helm create` does, or evaluate them, as Bitnami's do. */}}
{{- define "web.annotations" -}}
{{- with .Values.podAnnotations }}
{{ toYaml . }}
{{- end }}
{{- with .Values.evaluatedAnnotations }}
{{ tpl (toYaml .) $ }}
{{- end }}
{{- end }}

{{- define "web.container" -}}
name: web
image: {{ .Values.image }}
command: {{ toJson .Values.command }}
{{- with .Values.existingSecret }}
env:
  - name: DB_PASSWORD
    valueFrom:
      secretKeyRef:
        name: {{ . }}
        key: {{ $.Values.existingSecretKey | default "password" }}
{{- end }}
{{- with .Values.envFromSecret }}
envFrom:
  - secretRef:
      name: {{ . }}
{{- end }}
{{- end }}
