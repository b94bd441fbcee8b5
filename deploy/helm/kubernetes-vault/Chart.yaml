apiVersion: v2
name: kubernetes-vault
description: Gives Kubernetes pods their secrets from HashiCorp Vault or OpenBao, as variables or files.
type: application
# The chart is released with the program: one number for both.
version: 3.0.0
appVersion: 3.0.0
# policy/v1 and discovery.k8s.io/v1 came with 1.21.
kubeVersion: '>=1.21.0-0'
keywords: [vault, openbao, secrets, approle]
