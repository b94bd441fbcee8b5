# An app whose pods each get a Vault token. The numbers mark what that needs.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sample-app
  namespace: sample-app
  labels:
    app: sample-app
spec:
  replicas: 5
  selector:
    matchLabels:
      app: sample-app
  template:
    metadata:
      labels:
        app: sample-app
      # 1. The AppRole, and the init container that waits for its credential.
      annotations:
        pod.boostport.com/vault-approle: sample-app
        pod.boostport.com/vault-init-container: install
        kubectl.kubernetes.io/default-container: sample-app
    spec:
      serviceAccountName: sample-app
      automountServiceAccountToken: false
      nodeSelector:
        kubernetes.io/os: linux
      # No runAsUser: the images set 65532, and work with any other user that the cluster assigns.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      # 2. The init container. It exits when the credential is written, and then the app starts.
      initContainers:
        - name: install
          image: kubernetes-vault-init:3.0.0
          env:
            # Not a secret: bao read auth/approle/role/sample-app/role-id
            - name: VAULT_ROLE_ID
              value: 313b0821-4ff6-1df8-54dd-c3eea5d3b8b1
            # With these fixed settings, the init container accepts only credentials for this role from this Vault.
            - name: VAULT_ADDR
              value: http://vault.vault:8200
            - name: VAULT_APPROLE
              value: sample-app
          ports:
            - containerPort: 50000
          securityContext: &locked
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources: &small
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 128Mi
          volumeMounts:
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
      containers:
        - name: sample-app
          image: kubernetes-vault-sample-app:3.0.0
          securityContext: *locked
          resources: *small
          volumeMounts:
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
              readOnly: true
      # 3. The volume for the credential: in memory, and deleted with the pod.
      volumes:
        - name: credentials
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
