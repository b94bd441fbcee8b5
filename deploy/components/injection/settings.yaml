# The settings of the component. Each is a CEL expression, so text needs its quotes. kustomize copies them into the
# policies, and does not create this ConfigMap.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubernetes-vault-injection
  annotations:
    config.kubernetes.io/local-config: 'true'
data:
  # The namespaces in kubernetes.watchNamespace.
  watched: |-
    request.namespace in ['default']
  image: |-
    'kubernetes-vault-init:3.0.0'
  # Variables of the init container: docs/reference/init-container.md.
  env: |-
    {'VAULT_ADDR': 'https://vault.vault:8200'}
  # `namespaces` is a regular expression for those that the authorization rules allow the role. Write it in RE2,
  # which has no lookahead: with an invalid expression, the API server refuses the pods that ask for the role.
  roleIds: |-
    [{'approle': 'web', 'namespaces': '^default$', 'roleId': '313b0821-4ff6-1df8-54dd-c3eea5d3b8b1'}]
  # A ConfigMap in each app's namespace, with Vault's CA under the key ca.crt. '' uses the system's CAs.
  caConfigMap: |-
    'vault-ca'
  # Whether pods that ask for secrets get a sidecar that renews them.
  renew: 'true'
