apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector: { app: {{ .Release.Name }} }
  ports: [{ port: 5432 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}
  selector:
    matchLabels: { app: {{ .Release.Name }} }
  template:
    metadata:
      labels: { app: {{ .Release.Name }} }
    spec:
      securityContext: { fsGroup: 65534 }
      containers:
        - name: postgres
          {{- include "container" . | nindent 10 }}
          command:
            - /bin/sh
            - -ec
            - |
              if [ ! -d /tmp/data ]; then
                printenv PGPASSWORD | '{{ .Values.programs.initdb }}' -D /tmp/new -U admin --pwfile=/dev/stdin --locale=C --no-sync
                echo 'hostssl all all all scram-sha-256' > /tmp/new/pg_hba.conf
                mv /tmp/new /tmp/data
              fi
              exec '{{ .Values.programs.postgres }}' -D /tmp/data -h '*' -k '' -F --ssl=on --ssl_cert_file=/tls/tls.crt --ssl_key_file=/tls/tls.key
          readinessProbe:
            tcpSocket: { port: 5432 }
            periodSeconds: 1
      volumes:
        # PostgreSQL accepts the mode 0640 only for a key that belongs to root, as the files of a real Secret do.
        - name: tls
          secret:
            secretName: {{ .Values.existingSecret }}
            defaultMode: 0640
            items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }]
        {{- include "volumes" . | nindent 8 }}
