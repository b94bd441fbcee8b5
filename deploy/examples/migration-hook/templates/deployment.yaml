apiVersion: apps/v1
kind: Deployment
metadata: { name: '{{ .Release.Name }}' }
spec:
  selector: { matchLabels: { app: '{{ .Release.Name }}' } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: '{{ .Release.Name }}' }
      annotations:
        pod.boostport.com/vault-env: |
          PGUSER = database/creds/shop.web#username
          PGPASSWORD = database/creds/shop.web#password
        pod.boostport.com/vault-on-change: rollout
    spec:
      containers:
        - name: app
          image: busybox:1.37
          command: [sleep, infinity]
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [sh, -c, 'test -n "$PGPASSWORD"'] }
          env:
            # Stands in for a new image in each upgrade.
            - { name: REVISION, value: '{{ .Release.Revision }}' }
