# An app that finds its secrets in files, and knows nothing of Vault. The init image runs as a native sidecar
# (Kubernetes 1.29 or later) and renews them. It runs in the namespace of the quick start: kubectl apply -f FILE.
# For a Vault over https, add VAULT_CACERT and its volume, as docs/reference/init-container.md#declare-the-init-container-yourself shows.
# What it has beside an ordinary init container is marked with numbers.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app-with-files
  namespace: sample-app
  labels:
    app: app-with-files
spec:
  replicas: 1
  selector:
    matchLabels:
      app: app-with-files
  template:
    metadata:
      labels:
        app: app-with-files
      annotations:
        pod.boostport.com/vault-approle: sample-app
        pod.boostport.com/vault-init-container: vault-secrets
        kubectl.kubernetes.io/default-container: app-with-files
    spec:
      serviceAccountName: sample-app
      automountServiceAccountToken: false
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        - name: vault-secrets
          image: kubernetes-vault-init:3.0.0
          # 1. It stays beside the app, and ends after it: then it revokes the token.
          restartPolicy: Always
          env:
            - name: KEEP_RENEWING
              value: "true"
            # The startup probe's grace period, by which the sidecar tells a restart from the end of the pod.
            - name: STARTUP_GRACE_PERIOD
              value: 1s
            - name: VAULT_ROLE_ID
              value: 313b0821-4ff6-1df8-54dd-c3eea5d3b8b1
            - name: VAULT_ADDR
              value: http://vault.vault:8200
            - name: VAULT_APPROLE
              value: sample-app
            # Only this container mounts the volume in which it keeps its token and leases across a restart.
            - name: STATE_PATH
              value: /var/run/kubernetes-vault/state
            # 2. A line for each file: docs/reference/lines-and-templates.md.
            - name: VAULT_SECRETS
              value: |
                greeting = secret/data/sample-app#greeting
                app.json = secret/data/sample-app
          ports:
            - name: push
              containerPort: 50000
          # 3. The app starts when its files are there. Five minutes are TIMEOUT's.
          startupProbe:
            httpGet: &ready
              path: /readyz
              port: push
              scheme: HTTPS
            periodSeconds: 1
            failureThreshold: 300
            terminationGracePeriodSeconds: 1
          # 4. The pod is ready until a credential in its files has expired.
          readinessProbe:
            httpGet: *ready
            periodSeconds: 10
          securityContext: &locked
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 128Mi
          volumeMounts:
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
            - name: sidecar-state
              mountPath: /var/run/kubernetes-vault/state
      containers:
        - name: app-with-files
          image: kubernetes-vault-sample-app:3.0.0
          securityContext: *locked
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 128Mi
          volumeMounts:
            # 5. The folder, not a file in it: with subPath, the app keeps seeing the first files.
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
              readOnly: true
      volumes:
        - name: credentials
          emptyDir:
            medium: Memory
            sizeLimit: 4Mi
        - name: sidecar-state
          emptyDir:
            medium: Memory
