apiVersion: apps/v1
kind: Deployment
metadata: { name: billing, namespace: shop }
spec:
  selector: { matchLabels: { app: billing } }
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
          env:
            - { name: SPRING_CONFIG_IMPORT, value: /secrets/application.properties }
