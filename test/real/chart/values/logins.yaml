vault:
  addr: https://vault.vault:8200
  auth: { kubernetes: { role: kubernetes-vault, mount: accounts, audience: controllers } }
  tlsServerName: vault.example.com
  ca: { pem: "first line\nsecond line\n" }
watchNamespace: [shop, 'shape-*']
authorization:
  rules: [{ approles: [web], namespaces: [shop, 'shape-*'], roleIds: { web: id-of-web } }]
namespaceRoles:
  enabled: true
  namespaces: [shop, 'shape-*']
  mount: prod-pods
  policy: prod-own-folder
  folder: kv/{namespace}/prod
  grants: [{ namespaces: [shop], serviceAccounts: [ledger], read: [kv/shared/mail, 'kv/payments/*'], write: [pki/issue/shop] }]
  groups: [{ name: previews, namespaces: ['pr-*'], folder: kv/previews, read: [kv/sandbox], write: [pki/issue/preview] }]
  managedBy: terraform
  reversePort: 28201
  loginMount: prod-accounts
  audience: pods
healing: { enabled: true }
rollouts: { enabled: true, interval: 30s, maxChecksPerSecond: 200, maxConcurrent: 100, minLifetime: 30m, paths: [{ namespaces: [shop], prefixes: [secret/shop] }], leaseMounts: [database] }
injection:
  enabled: true
  fromVault: true
  kvEngines: [team-a]
  login: { mount: kubernetes, type: kubernetes }
  minRefresh: 10s
  matchingLimits: { cpu: 0.2 }
