apiVersion: v2
name: vault-secrets
description: Keeps real Kubernetes Secrets up to date from Vault, where nothing else will do. Needs kubernetes-vault.
type: application
version: 3.0.0
appVersion: 3.0.0
# The writer is a native sidecar.
kubeVersion: '>=1.29.0-0'
keywords: [vault, openbao, secrets]
