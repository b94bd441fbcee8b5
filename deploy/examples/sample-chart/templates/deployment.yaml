apiVersion: apps/v1
kind: Deployment
metadata:
  name: '{{ .Release.Name }}'
spec:
  selector:
    matchLabels:
      app: '{{ .Release.Name }}'
  template:
    metadata:
      labels:
        app: '{{ .Release.Name }}'
    spec:
      containers:
        - name: app
          image: '{{ with .Values.registry }}{{ . }}/{{ end }}{{ .Values.image }}'
          env:
            # The sample app lists the files in this folder.
            - { name: CREDENTIALS_PATH, value: /etc/auth }
          volumeMounts:
            - { name: auth, mountPath: /etc/auth, readOnly: true }
      volumes:
        - name: auth
          secret:
            secretName: '{{ required "set auth.existingSecret" .Values.auth.existingSecret }}'
