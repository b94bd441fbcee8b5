# An app that knows nothing of Vault, and finds a secret in its environment. It uses its namespace's role.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: annotated-app
  namespace: sample-app
  labels:
    app: annotated-app
spec:
  replicas: 1
  selector:
    matchLabels:
      app: annotated-app
  template:
    metadata:
      labels:
        app: annotated-app
      annotations:
        pod.boostport.com/vault-env: GREETING = secret/apps/sample-app/web#greeting
    spec:
      serviceAccountName: sample-app
      nodeSelector:
        kubernetes.io/os: linux
      containers:
        - name: app
          image: kubernetes-vault-sample-app:3.0.0
          # The namespace enforces the Pod Security standard `restricted`.
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
