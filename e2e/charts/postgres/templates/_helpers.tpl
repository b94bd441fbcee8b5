{{/* What the server's container and the client's share. The user is `nobody`, because initdb needs one with a name. */}}
{{- define "container" -}}
image: {{ .Values.image }}
securityContext: { runAsUser: 65534, runAsGroup: 65534, capabilities: { drop: [ALL] } }
env:
  - { name: PATH, value: '/usr/bin:/bin' }
  - { name: PGUSER, value: admin }
  - { name: PGDATABASE, value: postgres }
  - name: PGPASSWORD
    valueFrom: { secretKeyRef: { name: {{ .Values.existingSecret }}, key: password } }
volumeMounts:
  - { name: tls, mountPath: /tls }
  - { name: scratch, mountPath: /tmp }
  {{- range $index, $path := .Values.hostPaths }}
  - { name: host-{{ $index }}, mountPath: {{ $path | quote }}, readOnly: true }
  {{- end }}
{{- end }}

{{- define "volumes" -}}
- { name: scratch, emptyDir: {} }
{{- range $index, $path := .Values.hostPaths }}
- { name: host-{{ $index }}, hostPath: { path: {{ $path | quote }} } }
{{- end }}
{{- end }}
