# The controller's configuration. docs/reference/configuration.md lists all keys.
vault:
  addr: http://vault.vault:8200
  tokenFile: /var/run/secrets/kubernetes-vault/token
kubernetes:
  watchNamespace: sample-app
  serviceNamespace: ${KUBERNETES_NAMESPACE}
  service: kubernetes-vault
# No pod gets a named AppRole without a rule.
authorization:
  rules:
    - approles: [sample-app]
      namespaces: [sample-app]
      serviceAccounts: [sample-app]
prometheus:
  port: 9102 # the default, 80, needs a capability that the pods do not have
