# The Helm chart or the kustomize component replaces these values, which the chart's values.yaml explains. They are not
# parameters in a ConfigMap, because the API server would refuse every pod of the cluster while that ConfigMap is missing.
# Overlays patch the settings by their position, so every policy has all of them, and a new one goes last.
- name: image
  expression: "'kubernetes-vault-init:3.0.0'"
- name: env
  expression: "{'VAULT_ADDR': 'https://vault.vault:8200'}"
# [{'approle': 'web', 'namespaces': '^shop$', 'roleId': '…'}]
- name: roleIds
  expression: '[]'
- name: renew
  expression: 'true'
- name: caConfigMap
  expression: "''"
- name: caKey
  expression: "'ca.crt'"
- name: clientCertificateSecret
  expression: "''"
- name: resources
  expression: "{'requests': {'cpu': '10m', 'memory': '64Mi'}, 'limits': {'memory': '128Mi'}}"
- name: securityContext
  expression: |-
    {'runAsNonRoot': dyn(true), 'allowPrivilegeEscalation': dyn(false), 'readOnlyRootFilesystem': dyn(true),
      'capabilities': dyn({'drop': ['ALL']}), 'seccompProfile': dyn({'type': 'RuntimeDefault'})}
# Limits that the init container gets only if every container of the pod has one.
- name: matchingLimits
  expression: "{'cpu': '250m', 'memory': '128Mi', 'ephemeral-storage': '64Mi'}"
- name: minRefresh
  expression: "'30s'"
# {'mount': 'kubernetes', 'type': 'kubernetes', 'audience': 'vault'}: where pods log in with an existing role. Empty if they cannot.
- name: login
  expression: '{}'
# {'mount': 'pods', 'loginMount': 'accounts', 'audience': 'kubernetes-vault', 'folder': 'secret/apps'}, or empty.
# The optional key 'controllers' is the HOST:PORT to which pods open reverse connections.
- name: namespaceRoles
  expression: '{}'
# The service mesh: 'istio', 'linkerd', or empty.
- name: mesh
  expression: "''"
# {'excludeVault': 'false', 'defaultInboundPorts': '9090', 'defaultOutboundPorts': '3306,5432'}. Each key is optional.
- name: meshOptions
  expression: '{}'
# [{'name': 'registry'}]: the Secrets in each app's namespace with which the kubelet pulls our image.
- name: imagePullSecrets
  expression: '[]'
# The chart sets this to true if the cluster has OpenShift's API, because `kubernetes-vault inject` sees no namespaces.
- name: isOpenShift
  expression: "'openshift.io/sa.scc.uid-range' in dyn(namespaceObject).metadata.?annotations.orValue({})"
# Whether the API server derives a pod's own limits from those of its containers. The chart sets this to false before 1.37.
- name: derivesPodLimits
  expression: 'true'
