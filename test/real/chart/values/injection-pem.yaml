vault:
  addr: https://vault.vault:8200
  auth: { kubernetes: { role: kubernetes-vault } }
  ca: { existingConfigMap: vault-ca }
watchNamespace: shop
authorization:
  rules:
    - { approles: [web], namespaces: [shop], roleIds: { web: id-of-web } }
injection:
  enabled: true
  agentAnnotations: false
  renew: false
  ca: { pem: "first line\nsecond line\n" }
  env: { WRITE_TOKEN: false }
