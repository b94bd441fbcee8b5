# The controller's configuration. docs/reference/configuration.md lists all keys.
vault:
  addr: https://vault.vault:8200
  # It logs in with a service account token that only Vault accepts.
  auth:
    kubernetes:
      role: kubernetes-vault
      tokenFile: /var/run/secrets/vault/token
  # Also sent to the pods. Pods that set VAULT_CACERT use their own.
  tls:
    caCert: /vault-ca/ca.crt
kubernetes:
  watchNamespace: ~^sample-
  serviceNamespace: ${KUBERNETES_NAMESPACE}
  service: kubernetes-vault
# No pod gets a credential without a rule, whatever namespaces are watched.
authorization:
  rules:
    - approles: [sample-app]
      namespaces: [sample-app]
      serviceAccounts: [sample-app]
prometheus:
  port: 9102 # the default, 443, needs a capability that the pods do not have
  tls:
    vaultCertBackend: intermediate-ca
    vaultCertRole: kubernetes-vault
    # The CAs of the clients that can read the metrics. The root is needed, too.
    vaultCABackends: [root-ca, intermediate-ca]
