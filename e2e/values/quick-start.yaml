# The chart in place of the controllers of deploy/quick-start: the same Vault, token, watch and rule.
#   helm install kv deploy/helm/kubernetes-vault -n kubernetes-vault --create-namespace \
#     -f e2e/values/quick-start.yaml --set global.imageRegistry=local
vault:
  addr: http://vault.vault:8200
  auth:
    token:
      existingSecret: kubernetes-vault-token
watchNamespace: sample-app
authorization:
  rules:
    - approles: [sample-app]
      namespaces: [sample-app]
      serviceAccounts: [sample-app]
