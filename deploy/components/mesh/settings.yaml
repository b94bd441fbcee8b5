# The settings of the component. Each is a CEL expression, so text needs its quotes. kustomize copies them into the
# policies, and does not create this ConfigMap.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kubernetes-vault-mesh
  annotations:
    config.kubernetes.io/local-config: 'true'
data:
  # 'istio' or 'linkerd'.
  mesh: |-
    'istio'
  # The chart's injection.meshOptions, with texts as values: {'excludeVault': 'false', 'defaultOutboundPorts': '3306'}
  meshOptions: |-
    {}
