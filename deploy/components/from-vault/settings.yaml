# The setting of the component, as a CEL expression. kustomize copies it into the policies, and does not create this
# ConfigMap.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubernetes-vault-from-vault
  annotations:
    config.kubernetes.io/local-config: 'true'
data:
  # The folder in Vault that holds a namespace's secrets, written as for `vault kv get`.
  fromVault: |-
    'secret/apps/{namespace}'
