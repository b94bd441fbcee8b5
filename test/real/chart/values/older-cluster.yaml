vault:
  addr: https://vault.vault:8200
  auth: { kubernetes: { role: kubernetes-vault } }
watchNamespace: shop
authorization:
  rules:
    - { approles: [web], namespaces: [shop], roleIds: { web: id-of-web } }
injection:
  manual: true
  mesh: linkerd
  imagePullSecrets: [{ name: registry }]
  meshOptions: { excludeVault: false }
