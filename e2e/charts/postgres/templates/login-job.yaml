apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-login
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback,test
spec:
  backoffLimit: 2
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: login
          {{- include "container" . | nindent 10 }}
          command:
            - /bin/sh
            - -ec
            - |
              export PGHOST={{ .Release.Name }} PGSSLMODE=verify-full PGSSLROOTCERT=/tls/ca.crt
              echo 'SELECT 1;' | '{{ .Values.programs.pgbench }}' -n -t 1 -f -
      volumes:
        - name: tls
          projected:
            sources:
              - secret:
                  name: {{ .Values.existingSecret }}
                  items: [{ key: ca.crt, path: ca.crt }]
        {{- include "volumes" . | nindent 8 }}
