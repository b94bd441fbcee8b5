apiVersion: apps/v1
kind: Deployment
metadata: { name: worker, namespace: shop }
spec:
  selector: { matchLabels: { app: worker } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: worker }
      annotations:
        pod.boostport.com/vault-secrets: app.env = ./worker
        pod.boostport.com/vault-folder: /secrets
        pod.boostport.com/vault-on-change: rollout
    spec:
      containers:
        - name: app
          image: busybox:1.37
          command: [sh, -c, 'set -a && . /secrets/app.env && exec "$@"', --]
          args: [sh, -c, 'echo "$QUEUE has a token of ${#TOKEN} characters"; sleep infinity']
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [test, -s, /secrets/app.env] }
