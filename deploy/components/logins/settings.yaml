# The settings of the component. Each is a CEL expression, and {} turns that login off. kustomize copies them into the
# policies, and does not create this ConfigMap.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubernetes-vault-logins
  annotations:
    config.kubernetes.io/local-config: 'true'
data:
  # The same values as in the section namespaceRoles of the controllers' configuration. 'controllers' is their Service
  # and their reversePort, to which a pod connects if a NetworkPolicy keeps the push out.
  namespaceRoles: |-
    {'mount': 'pods', 'loginMount': 'accounts', 'audience': 'kubernetes-vault', 'folder': 'secret/apps',
      'controllers': 'kubernetes-vault.kubernetes-vault.svc:28200'}
  # The Kubernetes or JWT auth method for vault-role. The audience '' is the API server's own. The type is
  # required: 'kubernetes' or 'jwt', as `vault auth list` shows it. Unless it is 'jwt', a pod's token lasts up to a year.
  login: |-
    {'mount': 'kubernetes', 'type': 'kubernetes', 'audience': ''}
