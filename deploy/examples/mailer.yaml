apiVersion: v1
kind: ConfigMap
metadata: { name: mailer, namespace: shop }
data:
  config.yaml: |
    host: smtp.example.com
    {{- with secret "./mail" }}
    user: {{ .Data.data.user | toJSON }}
    password: {{ .Data.data.password | toJSON }}
    {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: mailer, namespace: shop }
spec:
  selector: { matchLabels: { app: mailer } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: mailer }
      annotations:
        pod.boostport.com/vault-templates: mailer
        pod.boostport.com/vault-folder: /etc/mailer
        pod.boostport.com/vault-on-change: rollout
    spec:
      containers:
        - name: app
          image: busybox:1.37
          command: [sleep, infinity]
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [test, -s, /etc/mailer/config.yaml] }
