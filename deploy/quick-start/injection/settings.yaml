# deploy/components/injection/settings.yaml explains these.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubernetes-vault-injection
  annotations:
    config.kubernetes.io/local-config: 'true'
data:
  watched: request.namespace == 'sample-app'
  image: "'kubernetes-vault-init:3.0.0'"
  env: "{'VAULT_ADDR': 'http://vault.vault:8200'}"
  roleIds: "[{'approle': 'sample-app', 'namespaces': '^sample-app$', 'roleId': '313b0821-4ff6-1df8-54dd-c3eea5d3b8b1'}]"
  caConfigMap: "''"
  renew: 'true'
