# The Secrets to keep. Each is named after its entry's key, unless the entry has a name: docs/reference/real-secrets.md.
#   secrets:
#     settings:
#       from: secret/apps/shop/settings
#     registry:
#       type: kubernetes.io/dockerconfigjson
#       keys: { .dockerconfigjson: 'secret/apps/shop/registry#config' }
#       namespaces: [shop, shop-jobs]
#     billing.settings:
#       name: settings
#       namespaces: [billing]
#       from: secret/apps/billing/settings
secrets: {}
# Set this if the writer serves many teams. Its pod then becomes ready even if some entries fail, and gets more memory.
shared: false
# How often each Secret is compared with Vault. The installation's injection.minRefresh is the lower limit.
refresh: 1m
# If a Secret goes to another namespace, install an admission policy that keeps the writer from creating a service account's
# token there. That takes Kubernetes 1.30, and the right to create such policies.
guard: true
# Replaces the alias in the names of a subchart, RELEASE-ALIAS-writer. With vault-secrets, the name is RELEASE-writer, as without
# an alias.
nameOverride: ''
# Values that a parent chart shares.
global:
  # The registry that you gave to `setup`. A pushed chart defaults to the registry that it was pushed to.
  imageRegistry: ''
  # Pull secrets, in addition to imagePullSecrets: [registry] or [{name: registry}].
  imagePullSecrets: []
# The whole name of the image kubernetes-vault-init, instead of global.imageRegistry.
image: ''
# Pull secrets for that image: [{name: registry}].
imagePullSecrets: []
# More annotations of the writer's pod, such as pod.boostport.com/vault-approle for another role.
podAnnotations: {}
# More labels of the writer's pod.
podLabels: {}
# The pod's securityContext, which applies to the writer too: {runAsUser: 10001, runAsGroup: 10001}.
podSecurityContext: {}
# Labels of the nodes on which it may run.
nodeSelector: { kubernetes.io/os: linux }
# Taints that it tolerates.
tolerations: []
# Name of a PriorityClass.
priorityClassName: ''
# CPU and memory of the pod's idle container. For those of the writer itself, see docs/reference/sizing.md#a-shared-writer.
resources: { requests: { cpu: 1m, memory: 16Mi }, limits: { memory: 64Mi } }
