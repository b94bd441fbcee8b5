apiVersion: apps/v1
kind: Deployment
metadata: { name: '{{ .Release.Name }}' }
spec:
  selector: { matchLabels: { app: '{{ .Release.Name }}' } }
  template:
    metadata:
      labels: { app: '{{ .Release.Name }}' }
    spec:
      containers:
        - name: app
          image: '{{ with .Values.registry }}{{ . }}/{{ end }}{{ .Values.image | default "kubernetes-vault-sample-app:3.0.0" }}'
          env: [{ name: CREDENTIALS_PATH, value: /etc/auth }]
          volumeMounts: [{ name: auth, mountPath: /etc/auth }]
      volumes:
        - name: auth
          secret: { secretName: '{{ .Values.auth.existingSecret }}' }
