# The Secrets to sync from Vault. Each Secret is named after its entry's key, unless the entry sets `name`. See
# docs/how-to/real-secrets.md.
#   secrets:
#     settings:
#       from: secret/apps/shop/settings
#     registry:
#       type: kubernetes.io/dockerconfigjson
#       keys: { .dockerconfigjson: 'secret/apps/shop/registry#config' }
#       namespaces: [shop, shop-jobs]
secrets: {}
# If an entry lists a namespace that is missing or terminating, fail before anything is changed, and name the entries to remove.
# Requires permission to list namespaces. Has no effect in `helm template` or Argo CD, which render without the cluster.
# Disable it if a parent chart creates the namespaces in the same release.
# With null, the check runs if this chart installs its guard and isn't a subchart.
checkNamespaces: null
# How often each Secret is compared with Vault. The minimum is injection.minRefresh in the kubernetes-vault chart.
refresh: 1m
# If any Secret is written to another namespace, install an admission policy that prevents the writer from creating a
# service account token there. Requires Kubernetes 1.30, and permission to create admission policies.
guard: true
# When this chart is a subchart with an alias, its objects are named RELEASE-ALIAS-writer, and this value overrides ALIAS.
# Set it to vault-secrets to get RELEASE-writer, which is the name without an alias.
nameOverride: ''
# Values that a parent chart shares with its subcharts.
global:
  # The registry from your access file. A pushed chart defaults to the registry that it was pushed to.
  imageRegistry: ''
  # Pull secrets, in addition to imagePullSecrets: [registry] or [{name: registry}].
  imagePullSecrets: []
# Full reference of the kubernetes-vault-init image. Overrides global.imageRegistry.
image: ''
# Pull secrets for that image: [{name: registry}].
imagePullSecrets: []
# Additional annotations for the writer's pod, such as pod.boostport.com/vault-approle to use another role.
podAnnotations: {}
# Additional labels for the writer's pod.
podLabels: {}
# Security context of the pod, which also applies to the writer's container. Example: {runAsUser: 10001, runAsGroup: 10001}.
# On OpenShift, set neither a user nor a group.
podSecurityContext: {}
# Node selector for the writer's pod.
nodeSelector: { kubernetes.io/os: linux }
# Tolerations for the writer's pod.
tolerations: []
# Name of a PriorityClass.
priorityClassName: ''
# Resource requests and limits of the pod's idle container. For the writer's own container, set annotations such as
# pod.boostport.com/vault-limits-memory in podAnnotations.
resources: { requests: { cpu: 1m, memory: 16Mi }, limits: { memory: 64Mi } }
