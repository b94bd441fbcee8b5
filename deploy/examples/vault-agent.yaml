# An app whose token is delivered by an ordinary init container, and renewed by Vault Agent (OpenBao's in this example)
# as a native sidecar. It runs in the namespace of the quick start: kubectl apply -f FILE.
# For a Vault with https, give both init containers VAULT_CACERT and its volume, as docs/reference/init-container.md#declare-the-init-container-yourself shows.
# The numbers mark the differences from an ordinary app.
apiVersion: v1
kind: ConfigMap
metadata:
  name: vault-agent
  namespace: sample-app
  labels:
    app: agent-app
data:
  agent.hcl: |
    # The address and the CA of Vault come from VAULT_ADDR and VAULT_CACERT.
    auto_auth {
      method "token_file" {
        config = {
          token_file_path = "/var/run/secrets/boostport.com/token"
        }
      }
    }
    # A secret for the app, in a file that is updated when the secret changes.
    template {
      destination = "/var/run/secrets/boostport.com/greeting"
      contents    = "{{ with secret \"secret/data/sample-app\" }}{{ .Data.data.greeting }}{{ end }}"
    }
    # If the agent cannot read the secret, it exits and is restarted.
    template_config {
      exit_on_retry_failure = true
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: agent-app
  namespace: sample-app
  labels:
    app: agent-app
spec:
  replicas: 1
  selector:
    matchLabels:
      app: agent-app
  template:
    metadata:
      labels:
        app: agent-app
      annotations:
        pod.boostport.com/vault-approle: sample-app
        pod.boostport.com/vault-init-container: install
        kubectl.kubernetes.io/default-container: agent-app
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
        - name: install
          image: kubernetes-vault-init:3.0.0
          env:
            - name: VAULT_ROLE_ID
              value: 313b0821-4ff6-1df8-54dd-c3eea5d3b8b1
            - name: VAULT_ADDR
              value: http://vault.vault:8200
            - name: VAULT_APPROLE
              value: sample-app
            # 1. The agent reads the bare token from this file.
            - name: TOKEN_FILE
              value: /var/run/secrets/boostport.com/token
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
        # 2. Starts after the init container, and runs as long as the app. Before Kubernetes 1.29, use an ordinary
        # container.
        - name: agent
          image: openbao/openbao:2.7.2
          restartPolicy: Always
          command: [bao, agent, -config=/etc/vault-agent/agent.hcl]
          env:
            - name: VAULT_ADDR
              value: http://vault.vault:8200
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsUser: 65532
            runAsGroup: 65532
            capabilities:
              drop: [ALL]
          resources: *small
          volumeMounts:
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
            - name: vault-agent
              mountPath: /etc/vault-agent
              readOnly: true
      containers:
        - name: agent-app
          image: kubernetes-vault-sample-app:3.0.0
          securityContext: *locked
          resources: *small
          volumeMounts:
            - name: credentials
              mountPath: /var/run/secrets/boostport.com
              readOnly: true
      volumes:
        - name: credentials
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: vault-agent
          configMap:
            name: vault-agent
