# An app whose token is renewed as long as its pod lives, by the init image as a native sidecar (Kubernetes 1.29 or
# later). It runs in the namespace of the quick start: kubectl apply -f FILE.
# For a Vault with https, add VAULT_CACERT and its volume, as docs/reference/init-container.md#declare-the-init-container-yourself shows.
# The numbers mark the differences from an ordinary init container.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: renewed-app
  namespace: sample-app
  labels:
    app: renewed-app
spec:
  replicas: 1
  selector:
    matchLabels:
      app: renewed-app
  template:
    metadata:
      labels:
        app: renewed-app
      annotations:
        pod.boostport.com/vault-approle: sample-app
        pod.boostport.com/vault-init-container: vault-token
        kubectl.kubernetes.io/default-container: renewed-app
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
        - name: vault-token
          image: kubernetes-vault-init:3.0.0
          # 1. It keeps running beside the app, and ends after the app. Then it revokes the token.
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
            - name: TOKEN_FILE
              value: /var/run/secrets/boostport.com/token
          ports:
            - name: push
              containerPort: 50000
          # 2. The app starts when there is a token. The five minutes are those of TIMEOUT.
          startupProbe:
            httpGet: &ready
              path: /readyz
              port: push
              scheme: HTTPS
            periodSeconds: 1
            failureThreshold: 300
            terminationGracePeriodSeconds: 1
          # 3. The pod is ready as long as the token is valid.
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
      containers:
        - name: renewed-app
          image: kubernetes-vault-sample-app:3.0.0
          securityContext: *locked
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 128Mi
          volumeMounts:
            # 4. The whole folder: with subPath, the app would not see that a file was replaced.
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
              readOnly: true
      volumes:
        - name: credentials
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
