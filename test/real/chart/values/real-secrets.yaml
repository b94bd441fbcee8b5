vault:
  addr: https://vault.vault:8200
  auth: { token: { existingSecret: kubernetes-vault-token } }
  ca: { existingConfigMap: vault-ca }
  clientCertificate: { existingSecret: vault-client }
watchNamespace: '*'
namespaceRoles: { enabled: true, loginMount: prod-accounts }
realSecrets:
  enabled: true
  refresh: 30s
  role: prod-writer
  audience: writers
  secrets:
    registry: { from: secret/shared/registry, namespaces: ['*'] }
  resources: { limits: { memory: 1Gi } }
