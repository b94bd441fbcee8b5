apiVersion: apps/v1
kind: Deployment
metadata: { name: stock, namespace: shop }
spec:
  selector: { matchLabels: { app: stock } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata:
      labels: { app: stock }
      annotations:
        pod.boostport.com/vault-env: |
          PGUSER = database/creds/shop.web#username
          PGPASSWORD = database/creds/shop.web#password
        pod.boostport.com/vault-on-change: rollout
    spec:
      initContainers:
        - name: migrate
          image: postgres:17
          command: [psql, --host=db-postgresql, --dbname=shop, --command]
          args: ['CREATE TABLE IF NOT EXISTS stock (id int)']
      containers:
        - name: app
          image: busybox:1.37
          command: [sleep, infinity]
          readinessProbe: # replace with a check that fails when a secret is wrong
            exec: { command: [sh, -c, 'test -n "$PGPASSWORD"'] }
