# All values of the chart with their defaults. docs/reference/chart.md explains how to set them.
# You must set vault.addr, watchNamespace, and one auth method in vault.auth. `kubernetes-vault apply` generates these
# values.

# Values that a parent chart shares with its subcharts.
global:
  # Registry of all images. With `registry.example/team`, the image `kubernetes-vault` is pulled from
  # `registry.example/team/kubernetes-vault`. A pushed chart defaults to the registry that it was pushed to.
  imageRegistry: ''
  # Image pull secrets for all images, as [registry] or [{name: registry}]. They are added to imagePullSecrets and to
  # injection.imagePullSecrets, so they must also exist in each app's namespace.
  imagePullSecrets: []

# Overrides the chart's name in object names.
nameOverride: ''
# Overrides the names of the Deployment, the Service, the service account and the Leases. Set this if the release name
# starts with a digit and the cluster rejects such Service names.
fullnameOverride: ''
# Labels for all objects.
commonLabels: {}

# The controllers, including their RBAC and monitoring resources.
controllers:
  # Set to false to install only the admission policies, for a cluster in which all pods authenticate through
  # injection.login.
  enabled: true
# Number of controllers. One is the leader, and the others are standbys. With three, one can fail while another is
# being replaced.
replicas: 3
# Log level of the controllers: debug, info, warn or error.
logLevel: info

# The image of the controllers.
image:
  # Registry of this image. Overrides global.imageRegistry.
  registry: ''
  # Name of the image, without registry and tag.
  repository: kubernetes-vault
  # Tag of the image. The default is the chart's appVersion.
  tag: ''
  # Digest of the image (sha256:…). Takes precedence over the tag.
  digest: ''
  # When the kubelet pulls the image: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent

# The image of the init container, which `injection` adds to pods.
initImage:
  # Registry of this image. Overrides global.imageRegistry.
  registry: ''
  # Name of the image, without registry and tag.
  repository: kubernetes-vault-init
  # Tag of the image. The default is the chart's appVersion.
  tag: ''
  # Digest of the image (sha256:…). Takes precedence over the tag.
  digest: ''

# Secrets for pulling the controllers' image: [{name: registry}]. The apps' pods use injection.imagePullSecrets.
imagePullSecrets: []

# Makes `helm upgrade` fail before it changes anything if a new image can't be pulled. See
# docs/reference/chart.md#the-upgrade-check.
upgradeCheck:
  # Start each new image once, in a pod in the namespace of the release, before the upgrade.
  enabled: true

# How the controllers connect and authenticate to Vault. See docs/how-to/named-approles.md#the-controllers-auth-methods.
vault:
  # Address of Vault, such as https://vault.vault:8200. Pods also use this address, so it must be reachable from their
  # namespaces. Required.
  addr: ''
  # The controllers' auth method. Configure one of the following.
  auth:
    # Authenticate with a periodic token that is stored in a Secret. The controllers reload the token when the Secret
    # changes.
    token:
      # Name of the Secret, in the namespace of the release.
      existingSecret: ''
      # Key in the Secret.
      key: token
    # Authenticate with the controllers' service account. This doesn't require a stored secret.
    kubernetes:
      # Role of Vault's Kubernetes auth method.
      role: ''
      # Mount path of the auth method, without the auth/ prefix.
      mount: kubernetes
      # Audience of the service account token, if the role requires one. By default, the pod's usual token is used.
      audience: ''
    # Authenticate with an AppRole. Use a dedicated AppRole for the controllers.
    approle:
      # role_id of the AppRole.
      roleId: ''
      # Name of the Secret with the secret_id, in the namespace of the release.
      existingSecret: ''
      # Key in the Secret.
      key: secret-id
      # Mount path of the auth method, without the auth/ prefix.
      mount: approle
  # CA certificates for verifying Vault's certificate. They are also sent to the pods. By default, the system's CAs are
  # used. The controllers reload the certificates when they change.
  ca:
    # Name of a ConfigMap in the namespace of the release.
    existingConfigMap: ''
    # Alternatively, the name of a Secret in the namespace of the release.
    existingSecret: ''
    # Key in the ConfigMap or Secret.
    key: ca.crt
    # Alternatively, the PEM-encoded certificates, for example from --set-file vault.ca.pem=ca.crt. The admission policy
    # then also adds them to new pods.
    pem: ''
  # The server name to verify in Vault's certificate, if it differs from the host in addr. The admission policy also passes
  # it to the pods.
  tlsServerName: ''
  # The controllers' client certificate, if Vault requires one. Pods need their own. See docs/how-to/vault-connection.md.
  clientCertificate:
    # Name of a Secret of type kubernetes.io/tls in the namespace of the release. Changes take effect without a restart.
    existingSecret: ''

# Namespaces whose pods get credentials: one namespace, a list ([shop, web]), '*' for all, or ~REGEX. A regular expression
# can match any part of the name, so anchor it, as in ~^team-. A single namespace requires only a Role, and the other forms
# require a ClusterRole. Required.
watchNamespace: ''

# Gives every namespace its own AppRole and folder in Vault, so that apps only have to specify their secrets. Requires the
# auth mounts and policies that `kubernetes-vault apply` creates. See docs/how-to/named-approles.md.
namespaceRoles:
  # Let the controllers create a namespace's role when the first pod needs it.
  enabled: false
  # The namespaces that get a role, with the same syntax as in authorization.rules.
  namespaces: ['*']
  # An AppRole auth mount that is used only for namespace roles.
  mount: pods
  # The Vault policy that is attached to each new role.
  policy: own-folder
  # The path to which that policy gives read access, in the form used by `vault kv get`. Each namespace can read under
  # FOLDER/NAMESPACE/. You can also use a placeholder, as in secret/teams/{namespace}/prod.
  folder: secret/apps
  # The grants of the access file, such as [{namespaces: [shop], read: [secret/shared/mail]}]. Rollouts track the granted
  # secrets, and the doctor checks the grants. Setting this value doesn't grant any access: edit the file, and run
  # `kubernetes-vault apply -f access.yaml`. See docs/how-to/access.md.
  grants: []
  # The groups of the access file, such as [{name: previews, namespaces: ['pr-*'], folder: secret/previews/web}]. Their pods
  # get the group's role and folder. `kubernetes-vault apply` creates that role, and sets this value.
  groups: []
  # What configures Vault: terraform, or script for `apply` and the script of `setup`. Messages suggest remedies for that
  # method.
  managedBy: script
  # The JWT auth mount at which a pod authenticates with its service account, to read its namespace's role_id.
  loginMount: accounts
  # Audience of the service account token for loginMount.
  audience: kubernetes-vault
  # A pod that can't accept incoming connections receives its credential by connecting to this port on the controllers. Set
  # to 0 to disable reverse connections. See docs/how-to/network-policies.md#ports.
  reversePort: 28200

# Rolls out a workload with `vault-on-change: rollout` when one of its secrets changes: docs/how-to/rollouts.md.
rollouts:
  # Let the controllers set one annotation in the pod templates of such workloads, and write one ConfigMap in their namespaces.
  enabled: false
  # How often the leader checks the version of each secret in Vault. The minimum is 5s.
  interval: 1m
  # Maximum number of secrets and leases that the leader checks per second, from 1 to 1000. The default is 60. Each check
  # appears in Vault's audit log.
  maxChecksPerSecond: ""
  # Maximum number of workloads that are updated at once for one change, from 1 to 1000. The default is 5. Concurrency
  # exceeds five only after healthy rollouts in three namespaces.
  maxConcurrent: ""
  # A lease whose max TTL is shorter than this causes a warning instead of rollouts. The default is 59m, and the minimum is
  # 30s.
  minLifetime: ""
  # Paths that rollouts can track for a namespace, in addition to its folder and grants. Example: [{namespaces: [shop],
  # prefixes: [secret/shop]}].
  paths: []
  # Secrets engines, such as [database], in which rollouts track each namespace's leases from MOUNT/creds/NAMESPACE.*. The
  # access file's key database-roles sets this value. See docs/how-to/database.md#give-every-namespace-its-database-roles.
  leaseMounts: []

# Replaces four kinds of pods: those created before the admission policy took effect, those that are stuck with an earlier
# init image or Vault address, those whose lease or certificate would expire before a rollout rotates it, and failed pods
# that block their StatefulSet from rolling out a corrected value. See docs/reference/healing.md.
healing:
  # Allow the controllers to delete these pods, and no others. Has no effect unless injection.enabled is true.
  enabled: false

# One writer of real Secrets for the whole cluster, which serves the teams' VaultSecrets. It can read and overwrite any Secret
# that it can name. Requires namespaceRoles, Kubernetes 1.30, and the role that `kubernetes-vault apply` creates in Vault for
# `real-secrets: true`. See docs/how-to/real-secrets.md.
realSecrets:
  # Install the writer and the CustomResourceDefinition of VaultSecret. The definition and the Secrets remain if you disable
  # this again.
  enabled: false
  # How often each Secret is compared with Vault.
  refresh: 1m
  # The writer's role at namespaceRoles.loginMount.
  role: writer
  # Audience of the writer's service account token for that role.
  audience: kubernetes-vault-writer
  # The access file's `secrets`, which the writer puts into many namespaces. Setting this value doesn't grant the writer any
  # access: edit the file, and run `kubernetes-vault apply -f access.yaml`.
  #   secrets:
  #     registry: { from: secret/shared/registry, namespaces: ['*'] }
  secrets: {}
  # Resource requests and limits of the writer. Its other pod settings are the controllers'.
  resources:
    # Reserved for the writer.
    requests:
      # Reserved CPU.
      cpu: 100m
      # Reserved memory.
      memory: 128Mi
    # Upper limits.
    limits:
      # Maximum memory.
      memory: 512Mi

# Which pods can get which named AppRoles: docs/reference/configuration.md#authorization.
authorization:
  # A pod gets a credential only if a rule allows it. Without rules, no pod does.
  #   rules:
  #     - approles: [web, 'web-*']
  #       namespaces: [shop]
  #       roleIds: {web: 313b0821-4ff6-1df8-54dd-c3eea5d3b8b1}  # for `injection`
  #     - approles: [billing]
  #       namespaces: ['~billing-(eu|us)']
  #       serviceAccounts: [billing]
  rules: []
  # Allow all pods in the watched namespaces to get any AppRole. Then anyone who can create pods there has access to all
  # AppRoles.
  allowAll: false

# The status page: docs/how-to/monitoring.md#open-the-status-page.
status:
  # Port of the status page, on the pod's loopback address only. Set to 0 to disable the page.
  port: 9180

# The tokens of the pods: docs/explanation/how-it-works.md#token-renewal-and-revocation.
tokens:
  # Renew each token while its pod is running, and revoke it afterwards. Recommended. Requires three additional rules in the
  # controllers' Vault policy.
  keepAlive: false

# Admission policies that inject the init container into annotated pods. See docs/reference/annotations.md.
injection:
  # Create the policies. Requires Kubernetes 1.36, or 1.35 with the beta API enabled. See docs/how-to/older-clusters.md.
  enabled: false
  # If injection.enabled is false, store the policies in the cluster for `kubernetes-vault inject` to read. You then run
  # each app's manifests through that command. Requires Kubernetes 1.30.
  manual: false
  # Resolve references to a Secret named from-vault.NAME to the Vault secret NAME in the namespace's folder
  # (namespaceRoles.folder), without creating a Kubernetes Secret. See docs/how-to/charts.md.
  fromVault: false
  # Mounts of further KV secrets engines, such as [legacy]. The policies never take a path in these for credentials that
  # expire, even if it resembles one, as legacy/creds/db does. `apply` lists the KV engines that the grants use.
  kvEngines: []
  # Also create the policy that handles the Vault Agent Injector's annotations in namespaces with the label
  # pod.boostport.com/vault-agent-annotations=enabled. See docs/how-to/from-agent-injector.md.
  agentAnnotations: true
  # Lets pods authenticate with a role of Vault's Kubernetes or JWT auth method by setting the annotation vault-role, and
  # lets apps that use the Vault Agent Injector keep their roles. In namespaces with the vault-agent-annotations label,
  # enabling this also migrates the apps that have no entry in roleIds. See docs/how-to/named-approles.md.
  login:
    # Mount path of the auth method, without the auth/ prefix, such as kubernetes. Leave empty to disable this method.
    mount: ''
    # Type of that auth method, as `vault auth list` shows it: kubernetes, or jwt for jwt and oidc. Required with mount.
    # The service account token for vault-role is valid for ten minutes with jwt, and for up to a year with kubernetes.
    type: ''
    # Audience of the service account token for vault-role, if the roles require one. The default is the API server's
    # audience.
    audience: ''
  # Add a sidecar that renews the secrets to pods that request them. A pod can override this with the annotation
  # vault-renew.
  renew: true
  # Minimum interval that a pod can request with the annotation vault-refresh. Also limits the rate of vault-refresh-at.
  minRefresh: 30s
  # The apps' service mesh: istio or linkerd. The policies then exclude the init container's port and Vault's port from the
  # mesh. See docs/how-to/network-policies.md#run-in-a-service-mesh.
  mesh: ''
  # Options for a mesh with a non-default configuration. `excludeVault: false` keeps traffic to Vault inside the mesh. Set
  # defaultInboundPorts and defaultOutboundPorts to the ports that the mesh's installation already excludes, such as
  # '25,3306'.
  meshOptions: {}
  # The CA certificates with which the pods verify Vault.
  ca:
    # Name of a ConfigMap in each app's namespace, with the key specified in vault.ca.key. Running sidecars reload it when
    # it changes. The default is the value of vault.ca.existingConfigMap.
    configMap: ''
    # Alternatively, the PEM-encoded certificates, for example from --set-file injection.ca.pem=ca.crt. Changes apply only
    # to new pods. The default is vault.ca.pem.
    pem: ''
  # For a Vault that requires client certificates: a Secret of type kubernetes.io/tls in each app's namespace.
  clientCertificateSecret: ''
  # Secrets in each app's namespace for pulling the init container's image: [{name: registry}]. They are added to the
  # pod's pull secrets: docs/start/install.md#imagepullsecrets-for-apps.
  imagePullSecrets: []
  # Additional environment variables for the init container, such as {SECRETS_REFRESH: 1m}. See
  # docs/reference/init-container.md.
  env: {}
  # Resource requests and limits of the init container.
  resources:
    # Reserved in each pod.
    requests:
      # Reserved CPU.
      cpu: 10m
      # Reserved memory.
      memory: 64Mi
    # Upper limits.
    limits:
      # Maximum memory.
      memory: 128Mi
  # Limits that are set on the init container only if every container in the pod has a limit for that resource, as a
  # ResourceQuota on limits requires. In a Guaranteed pod, the init container's requests equal its limits. Set a limit to
  # null to use a LimitRange's default instead.
  matchingLimits:
    # Maximum CPU. With less, the init container takes noticeably longer to start.
    cpu: 250m
    # Maximum memory, if injection.resources has no memory limit.
    memory: 128Mi
    # Maximum disk space. Only the container's log uses disk space.
    ephemeral-storage: 64Mi
  # Security context of the init container. The defaults meet the `restricted` Pod Security Standard. The container runs as
  # the pod's user, as 65532, or as the app's user if a file's mode requires that. Setting runAsUser here overrides all
  # three.
  securityContext:
    # The container doesn't run as root, unless a pod with the Injector's annotations requests user 0, for example with
    # agent-run-as-user: "0".
    runAsNonRoot: true
    # No process can gain more privileges than its parent.
    allowPrivilegeEscalation: false
    # The container writes only to its volume.
    readOnlyRootFilesystem: true
    # Linux capabilities.
    capabilities:
      # The container requires no capabilities.
      drop: [ALL]
    # Restricts system calls. On OpenShift, if the pod doesn't specify a profile, RuntimeDefault is omitted and the SCC
    # decides.
    seccompProfile:
      # The default profile of the container runtime.
      type: RuntimeDefault

# Other keys of the controllers' configuration, as in docs/reference/configuration.md:
#   config:
#     vault:
#       wrappingTTL: 90s
#       bindToPodIP: 'secret-id'
#     kubernetes:
#       podSelector: vault=yes
# Keys that have their own value in this file (such as vault.addr and the ports) are rejected here.
config: {}

# The controllers' RBAC permissions.
rbac:
  # Create the Roles and their bindings. If false, you have to create them.
  create: true

# Service account of the controllers, for the API server and for Vault's Kubernetes auth method.
serviceAccount:
  # Create the service account.
  create: true
  # Name of the service account. The default is the name of the Deployment. Required if create is false.
  name: ''
  # Annotations of the service account.
  annotations: {}

# Port that the controllers use to detect that one of them has failed or is isolated.
peerPort: 45680

# Leader election method. With lease, the controllers use a Kubernetes Lease. With raft, they elect a leader among
# themselves, which then also acquires the Lease. See docs/explanation/elections.md#switch-to-raft.
election: lease
# Settings for election: raft.
cluster:
  # Name of the Secret with the keys that the controllers share, in the namespace of the release. Each line is a key from
  # `openssl rand -base64 32`. The controllers reload the keys when the Secret changes. Required, unless
  # config.cluster.insecure is true.
  existingSecret: ''
  # Key in the Secret.
  key: keys
  # Port for gossip, UDP and TCP.
  gossipPort: 45678
  # Port for Raft.
  raftPort: 45679
  # Size limit of the volume for Raft's data, which is deleted with the pod. If you set config.raftDir, mount your own
  # volume there with extraVolumes.
  dataSize: 64Mi

# Health checks for the kubelet.
health:
  # Port for /healthz and /readyz.
  port: 8080

# Metrics: docs/how-to/monitoring.md.
metrics:
  # Port for /metrics.
  port: 9102
  # Serve the metrics over https, with a certificate from a Secret or from Vault.
  tls:
    # Name of a Secret of type kubernetes.io/tls in the namespace of the release. The certificate must be valid for the
    # name of the Service.
    existingSecret: ''
    # Alternatively, the PKI mount in Vault that issues the certificate. Requires vaultRole.
    vaultMount: ''
    # PKI role in that mount.
    vaultRole: ''
  # Require client certificates signed by these CAs. You must also configure metrics.tls.
  clientCA:
    # Name of a ConfigMap in the namespace of the release.
    existingConfigMap: ''
    # Alternatively, the name of a Secret in the namespace of the release.
    existingSecret: ''
    # Key in the ConfigMap or Secret.
    key: ca.crt
    # Alternatively, PKI mounts in Vault.
    vaultMounts: []
  # A ServiceMonitor, for the Prometheus Operator.
  serviceMonitor:
    # Create the ServiceMonitor.
    enabled: false
    # Namespace of the object. The default is the namespace of the release.
    namespace: ''
    # Labels that your Prometheus selects.
    labels: {}
    # Scrape interval.
    interval: 30s
    # Scrape timeout. By default, the Prometheus setting applies.
    scrapeTimeout: ''
    # Settings for metrics.tls. The objects must be in the namespace of the ServiceMonitor.
    tls:
      # Name of a ConfigMap with the CA that verifies the controllers.
      caConfigMap: ''
      # Alternatively, the name of a Secret with that CA.
      caSecret: ''
      # Key in the ConfigMap or Secret.
      caKey: ca.crt
      # Name of a Secret of type kubernetes.io/tls with Prometheus' client certificate. Required with metrics.clientCA.
      clientSecret: ''
      # Server name to verify in the controllers' certificate. The default is the name of the Service.
      serverName: ''
    # Relabelings for the targets.
    relabelings: []
    # Relabelings for the metrics.
    metricRelabelings: []
  # The label that identifies a cluster in your metrics store, for the alerts and the dashboard. The default is `cluster`.
  clusterLabel: ''
  # A PrometheusRule with the alerts, for the Prometheus Operator.
  prometheusRule:
    # Create the PrometheusRule.
    enabled: false
    # Namespace of the object. The default is the namespace of the release.
    namespace: ''
    # Labels that your Prometheus selects.
    labels: {}
    # Names of alerts to disable.
    disabledAlerts: []
  # A ConfigMap with the dashboard, for Grafana's dashboard sidecar.
  dashboard:
    # Create the ConfigMap.
    enabled: false
    # Namespace of the object. The default is the namespace of the release.
    namespace: ''
    # Labels that the sidecar selects.
    labels:
      # The sidecar's default label.
      grafana_dashboard: '1'
    # Annotations of the ConfigMap, such as the folder in Grafana.
    annotations: {}

# Network policies. They have no effect if the network plugin does not enforce them.
networkPolicy:
  # For the controllers and the pod of `helm test`. The writer of realSecrets gets a policy with the same egress rules.
  controllers:
    # Create the policy: other pods can connect only to the ports for health and metrics, and to namespaceRoles.reversePort.
    enabled: true
    # Who can read the metrics, as in `from` of a NetworkPolicy. Change this to the namespace of your Prometheus.
    # [] allows all pods.
    metricsFrom:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: monitoring
        podSelector: {}
    # Allowed destinations for the controllers, as in `egress` of a NetworkPolicy. By default, all are allowed.
    # They can always connect to each other. docs/how-to/hardening.md#limit-the-controllers-outgoing-connections has an example.
    egress: []
  # Policies for the apps' namespaces, which allow only the controllers to connect to the init containers' port. The
  # namespaces must exist. Without `ports`, the policy uses port ranges. If your network plugin ignores port ranges, only
  # the most common ports stay open.
  #   apps:
  #     - namespace: shop
  #       ports: [8080]                               # TCP ports of the apps, which stay open for everyone
  #       podSelector: {matchLabels: {vault: 'yes'}}  # default: all pods
  #       port: 50000                                 # port of the init containers (LISTEN_PORT)
  #       allowOtherPorts: true                       # false: other policies of the namespace open the apps' ports
  apps: []

# Limits how many controllers a node drain can evict at once.
podDisruptionBudget:
  # Create the disruption budget.
  enabled: true
  # Controllers that can be unavailable, as a number or percentage.
  maxUnavailable: 1
  # Alternatively, the number of controllers that must stay available. Overrides the default of maxUnavailable.
  minAvailable: ''

# How the pods are replaced. By default, a new controller is ready before an old one is stopped.
updateStrategy:
  # RollingUpdate or Recreate.
  type: RollingUpdate
  # Limits of a rolling update.
  rollingUpdate:
    # Additional pods during the update.
    maxSurge: 1
    # Pods that can be unavailable during the update.
    maxUnavailable: 0
# Annotations of the pods.
podAnnotations: {}
# Labels of the pods.
podLabels: {}
# Security context of the pods. The image runs as user 65532 by default, but works with any other user.
podSecurityContext:
  # The controllers never run as root.
  runAsNonRoot: true
  # Restricts system calls.
  seccompProfile:
    # The default profile of the container runtime.
    type: RuntimeDefault
# Security context of the containers. The defaults meet the `restricted` Pod Security Standard, with a read-only file
# system.
securityContext:
  # No process can gain more privileges than its parent.
  allowPrivilegeEscalation: false
  # The controllers write only to volumes.
  readOnlyRootFilesystem: true
  # Linux capabilities.
  capabilities:
    # The controllers need none.
    drop: [ALL]
# Resource requests and limits of each controller. Don't set a CPU limit, because a throttled controller renews its Lease
# too late and loses the leadership.
resources:
  # Reserved for each controller.
  requests:
    # Reserved CPU.
    cpu: 50m
    # Reserved memory.
    memory: 128Mi
  # Upper limits.
  limits:
    # Maximum memory. The default is enough for 20,000 pods: see docs/reference/sizing.md.
    memory: 512Mi
# Startup probe at /healthz. You can add other probe fields, or set this to null to remove the probe.
startupProbe:
  # Seconds between two probes.
  periodSeconds: 1
  # Failures until the container is restarted.
  failureThreshold: 60
# Liveness probe at /healthz. You can add other probe fields, or set this to null to remove the probe.
livenessProbe:
  # Seconds between two probes.
  periodSeconds: 10
  # Seconds until a probe fails.
  timeoutSeconds: 5
# Readiness probe at /readyz. You can add other probe fields, or set this to null to remove the probe.
readinessProbe:
  # Seconds between two probes.
  periodSeconds: 5
  # Seconds until a probe fails.
  timeoutSeconds: 5
# Seconds that a controller is given to shut down. Pushes in progress can take 5 s to finish.
terminationGracePeriodSeconds: 15
# Name of a PriorityClass. On GKE, system-cluster-critical requires a ResourceQuota. See docs/reference/chart.md#a-priority-class-on-gke.
priorityClassName: ''
# Labels of the nodes that can run controllers. Your labels are added to the default.
nodeSelector:
  # The images are for Linux.
  kubernetes.io/os: linux
# Tolerations of the pods.
tolerations: []
# Affinity of the pods. Unless you specify podAntiAffinity, the chart adds a rule that prefers a separate node for each
# controller. Set `podAntiAffinity: {}` to disable that rule.
affinity: {}
# How the pods are spread. The defaults are only preferences, so that the controllers also run on a single node. A
# constraint without a labelSelector uses the controllers' selector.
topologySpreadConstraints:
  # Across nodes.
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
  # Across zones.
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
# Environment variables of the controllers. The configuration can use them as `$NAME`.
extraEnv: []
# Additional volumes of the pods.
extraVolumes: []
# Mounts of the additional volumes.
extraVolumeMounts: []
