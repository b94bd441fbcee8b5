vault:
  addr: https://vault.vault:8200
  auth: { kubernetes: { role: kubernetes-vault } }
  ca: { existingConfigMap: vault-ca }
watchNamespace: [shop, '~^STRICT', 'k*']
authorization:
  rules:
    - { approles: [web], namespaces: 'shop, stri*', roleIds: { Web: id-of-web } }
    - { approles: [billing], namespaces: ['~billing|sho'], roleIds: { billing: id-of-billing } }
injection:
  enabled: true
  ca: { configMap: ca-of-apps }
  clientCertificateSecret: vault-client
  env: { SECRETS_REFRESH: 1m }
  resources: { limits: { cpu: 0.5 } }
