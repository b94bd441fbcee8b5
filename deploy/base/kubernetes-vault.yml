# The controller's configuration. docs/reference/configuration.md lists all keys.
vault:
  addr: https://vault.vault:8200
  tokenFile: /var/run/secrets/kubernetes-vault/token
kubernetes:
  watchNamespace: default # also the namespace of the Role in watched-namespace.yaml
  serviceNamespace: ${KUBERNETES_NAMESPACE}
  service: kubernetes-vault
# No pod gets a credential without a rule, such as:
#   - approles: [web]
#     namespaces: [default]
authorization:
  rules: []
prometheus:
  port: 9102 # the default, 80, needs a capability that the pods do not have
