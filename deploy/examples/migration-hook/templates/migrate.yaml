apiVersion: batch/v1
kind: Job
metadata:
  name: '{{ .Release.Name }}-migrate'
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
spec:
  backoffLimit: 0
  template:
    metadata:
      annotations:
        pod.boostport.com/vault-env: |
          PGUSER = database/creds/shop.web#username
          PGPASSWORD = database/creds/shop.web#password
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: postgres:17
          command: [psql, --host=db-postgresql, --dbname=shop, --command]
          args: [{{ .Values.migration | toJson }}]
