apiVersion: apps/v1
kind: Deployment
metadata: { name: reports }
spec:
  selector: { matchLabels: { app: reports } }
  template:
    metadata:
      labels: { app: reports }
    spec:
      containers:
        - name: app
          image: '{{ .Values.registry }}/kubernetes-vault-sample-app:1.0.0-rc.5'
          env: [{ name: CREDENTIALS_PATH, value: /etc/auth }]
          volumeMounts: [{ name: auth, mountPath: /etc/auth }]
      volumes:
        - name: auth
          secret: { secretName: '{{ .Values.auth.existingSecret }}' }
