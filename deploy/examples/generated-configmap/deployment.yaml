apiVersion: apps/v1
kind: Deployment
metadata: { name: feed }
spec:
  selector: { matchLabels: { app: feed } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: feed }
      annotations:
        pod.boostport.com/vault-templates: feed
        pod.boostport.com/vault-folder: /etc/feed
        pod.boostport.com/vault-on-change: rollout
    spec:
      containers:
        - name: app
          image: busybox:1.37
          command: [sleep, infinity]
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [test, -s, /etc/feed/feed.yaml] }
