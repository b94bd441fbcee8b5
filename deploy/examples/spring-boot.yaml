apiVersion: apps/v1
kind: Deployment
metadata: { name: billing, namespace: shop }
spec:
  selector: { matchLabels: { app: billing } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: billing }
      annotations:
        pod.boostport.com/vault-secrets: application.properties = ./billing
        pod.boostport.com/vault-folder: /secrets
        pod.boostport.com/vault-on-change: rollout
    spec:
      containers:
        - name: app
          image: busybox:1.37
          command: [sleep, infinity]
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [test, -s, /secrets/application.properties] }
          env:
            - { name: SPRING_CONFIG_IMPORT, value: /secrets/application.properties }
