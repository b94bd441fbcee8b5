apiVersion: apps/v1
kind: Deployment
metadata: { name: search, namespace: shop }
spec:
  selector: { matchLabels: { app: search } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: search }
      annotations:
        pod.boostport.com/vault-secrets: license.key = ./search#license
        pod.boostport.com/vault-on-change: rollout
    spec:
      containers:
        - name: app
          image: busybox:1.37
          command: [sleep, infinity]
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [test, -s, /etc/license.key] }
          volumeMounts:
            - { name: kubernetes-vault, subPath: license.key, mountPath: /etc/license.key, readOnly: true }
      volumes:
        - { name: kubernetes-vault, emptyDir: { medium: Memory } }
