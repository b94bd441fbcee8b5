# All values of the chart with their defaults. docs/reference/chart.md has examples for common tasks.
# You must set vault.addr, watchNamespace, and one of the logins in vault.auth. `kubernetes-vault setup` writes them for you.

# Values that a parent chart shares with its subcharts.
global:
  # Registry of all images. With `registry.example/team`, the image `kubernetes-vault` is pulled from
  # `registry.example/team/kubernetes-vault`. A pushed chart defaults to the registry that it was pushed to.
  imageRegistry: ''
  # Secrets for pulling all images: [registry] or [{name: registry}]. They are added to imagePullSecrets and to
  # injection.imagePullSecrets, so each app's namespace needs them too.
  imagePullSecrets: []

# Replaces the chart's name in the names of objects.
nameOverride: ''
# Replaces the names of the Deployment, the Service, the service account and the Leases. Set it if the release's name
# starts with a digit and the cluster refuses that for a Service.
fullnameOverride: ''
# Labels for all objects.
commonLabels: {}

# The controllers, with their rights and their monitoring.
controllers:
  # false installs the admission policies alone, for a cluster whose pods all log in with injection.login.
  enabled: true
# Number of controllers. One is the leader, and the others are standbys. With three, one can fail while another is
# being replaced.
replicas: 3
# Log level of the controllers: debug, info, warn or error.
logLevel: info

# The image of the controllers.
image:
  # Registry of this image. Replaces global.imageRegistry.
  registry: ''
  # Name of the image, without registry and tag.
  repository: kubernetes-vault
  # Tag of the image. The default is the chart's appVersion.
  tag: ''
  # Digest of the image (sha256:…). It decides what is pulled, whatever the tag.
  digest: ''
  # When the kubelet pulls the image: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent

# The image of the init container, which `injection` adds to pods.
initImage:
  # Registry of this image. Replaces global.imageRegistry.
  registry: ''
  # Name of the image, without registry and tag.
  repository: kubernetes-vault-init
  # Tag of the image. The default is the chart's appVersion.
  tag: ''
  # Digest of the image (sha256:…). It decides what is pulled. Also set the tag to the image's version, or a pod's files
  # change one by one: docs/reference/lines-and-templates.md#symlinks-and-hard-links.
  digest: ''

# Secrets for pulling the controllers' image: [{name: registry}]. The apps' pods use injection.imagePullSecrets.
imagePullSecrets: []

# How the controllers connect and log in to Vault: docs/reference/controller-logins.md.
vault:
  # Address of Vault. The pods use it, too, so it must work in their namespaces: https://vault.vault:8200. Required.
  addr: ''
  # How the controllers get their Vault token. Set one of these.
  auth:
    # A periodic token in a Secret. The controllers read it again when the Secret changes.
    token:
      # Name of the Secret, in the namespace of the release.
      existingSecret: ''
      # Key in the Secret.
      key: token
    # A login with the controllers' service account. No secret has to be stored.
    kubernetes:
      # Role of Vault's Kubernetes auth method.
      role: ''
      # Mount path of the auth method, below auth/.
      mount: kubernetes
      # Audience of the service account token, if the role requires one. By default, the pod's usual token is used.
      audience: ''
    # A login with an AppRole. Use a separate AppRole for the controllers.
    approle:
      # role_id of the AppRole.
      roleId: ''
      # Name of the Secret with the secret_id, in the namespace of the release.
      existingSecret: ''
      # Key in the Secret.
      key: secret-id
      # Mount path of the auth method, below auth/.
      mount: approle
  # CA certificates that verify Vault, also sent to the pods. By default, the CAs of the system are used. The controllers
  # read them again when they change.
  ca:
    # Name of a ConfigMap in the namespace of the release.
    existingConfigMap: ''
    # Or name of a Secret in the namespace of the release.
    existingSecret: ''
    # Key in the ConfigMap or Secret.
    key: ca.crt
    # Or the certificates themselves: --set-file vault.ca.pem=ca.crt. The policy then writes them into new pods, too.
    pem: ''
  # The name in Vault's certificate, if that is not the host of addr. The policy gives it to the pods, too.
  tlsServerName: ''
  # For a Vault that requires client certificates. The pods need one of their own: docs/reference/connection.md.
  clientCertificate:
    # A Secret of type kubernetes.io/tls in the namespace of the release. A changed one is used without a restart.
    existingSecret: ''

# Namespaces whose pods get credentials: one namespace, a list ([shop, web]), '*' for all, or ~REGEX. The expression can
# match any part of the name: use ~^team-. One namespace needs only a Role, and the others a ClusterRole. Required.
watchNamespace: ''

# Every namespace gets its own AppRole and folder, so an app names only its secrets: docs/explanation/logins.md. Needs
# the mounts and policies that `kubernetes-vault setup` makes in Vault.
namespaceRoles:
  # The controllers create the role of a namespace for its first pod.
  enabled: false
  # The namespaces that get a role, as in authorization.rules.
  namespaces: ['*']
  # An AppRole mount for this purpose alone.
  mount: pods
  # The policy that each new role gets.
  policy: own-folder
  # That policy lets a namespace read below FOLDER/NAMESPACE/, or below a path such as secret/teams/{namespace}/prod.
  # Written as for `vault kv get`.
  folder: secret/apps
  # The grants that `setup` has made in Vault: [{namespaces: [shop], read: [secret/shared/mail]}]. Rollouts follow their
  # secrets, and the doctor checks them. This value itself gives no access: docs/how-to/access.md.
  grants: []
  # How the output of `setup` is applied to Vault: script or terraform. Remedies name that way.
  managedBy: script
  # The JWT mount at which a pod logs in with its service account, to read its namespace's role_id.
  loginMount: accounts
  # Audience of the service account token for that login.
  audience: kubernetes-vault
  # A pod that admits no connections gets its push by connecting to this port of the controllers. 0 turns that off:
  # docs/reference/network.md.
  reversePort: 28200

# Rolls out a workload with `vault-on-change: rollout` when one of its secrets changes: docs/how-to/rollouts.md.
rollouts:
  # Let the controllers set one annotation in the pod templates of such workloads, and write one ConfigMap in their namespaces.
  enabled: false
  # How often the leader asks Vault for the version of each secret. At least 5s.
  interval: 1m
  # The ceiling for the leader's checks of secrets and leases, from 1 to 1000. The default is 60. Each check is an entry in
  # Vault's audit log.
  maxChecksPerSecond: ""
  # How many workloads one change may update at once, from 1 to 1000. The default is 5. Above five, the pace grows only after
  # healthy rollouts in three namespaces.
  maxConcurrent: ""
  # A lease with a shorter max TTL gets a warning instead of rollouts. The default is 59m, and the minimum 30s.
  minLifetime: ""
  # What a namespace may follow besides its folder and grants: [{namespaces: [shop], prefixes: [secret/shop]}].
  paths: []
  # Engines in which each namespace follows the leases of MOUNT/creds/NAMESPACE.*, such as [database]: docs/how-to/database-roles.md.
  leaseMounts: []

# Replaces pods that were created before the admission policy took effect, pods whose lease or certificate no rollout
# rotates in time, and failed pods that keep a corrected value from their StatefulSet: docs/reference/healing.md.
healing:
  # Let the controllers delete such pods, and no others. It has no effect without injection.enabled.
  enabled: false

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

# The status page: docs/how-to/status.md.
status:
  # On the pod's loopback address only. 0 turns the page off.
  port: 9180

# The tokens of the pods: docs/explanation/tokens.md.
tokens:
  # Renew each token while its pod lives, and revoke it afterwards. Recommended. Needs three more rules in the
  # controller's policy.
  keepAlive: false

# Adds the init container to annotated pods, by an admission policy: docs/reference/annotations.md.
injection:
  # Create the policies. Needs Kubernetes 1.36, or 1.35 with their beta API: docs/how-to/older-clusters.md.
  enabled: false
  # While enabled is false, store the policies in the cluster for `kubernetes-vault inject`, through which you then pass
  # each app's manifests. Needs Kubernetes 1.30.
  manual: false
  # Serve each reference to a Secret named from-vault.NAME from the secret NAME in the namespace's folder
  # (namespaceRoles.folder), without creating a Secret: docs/how-to/charts.md.
  fromVault: false
  # Also create the policy that serves the annotations of the Vault Agent Injector, in the namespaces that have the label
  # pod.boostport.com/vault-agent-annotations=enabled: docs/how-to/from-agent-injector.md.
  agentAnnotations: true
  # Lets pods log in with a role of Vault's Kubernetes or JWT auth method, by the annotation vault-role, and apps of the
  # Vault Agent Injector keep their roles: docs/explanation/logins.md. In namespaces with the label for the injector's
  # annotations, this also moves the apps that have no entry in roleIds.
  login:
    # Mount path of the auth method, below auth/, such as kubernetes. Empty turns this login off.
    mount: ''
    # Set this to jwt for a mount of that type. The token for vault-role then lasts ten minutes, instead of up to a year.
    type: ''
    # Audience of the token for vault-role, if the roles require one. The default is the API server's own.
    audience: ''
  # Pods that ask for secrets get a sidecar that renews them, unless their annotation vault-renew says otherwise.
  renew: true
  # The shortest time that a pod can ask for with the annotation vault-refresh. It also limits vault-refresh-at.
  minRefresh: 30s
  # The service mesh of the apps, istio or linkerd. The policies then exclude our container's port and Vault's from it:
  # docs/how-to/meshes.md.
  mesh: ''
  # For a mesh that differs from the usual. `excludeVault: false` keeps the traffic to Vault in the mesh.
  # defaultInboundPorts and defaultOutboundPorts repeat the ports that the mesh's installation excludes, such as '25,3306'.
  meshOptions: {}
  # The CA certificates with which the pods verify Vault.
  ca:
    # Name of a ConfigMap in each app's namespace, with the key vault.ca.key. Running sidecars follow its changes. The
    # default is the name in vault.ca.existingConfigMap.
    configMap: ''
    # Or the certificates themselves: --set-file injection.ca.pem=ca.crt. A change reaches only new pods. The
    # default is vault.ca.pem.
    pem: ''
  # For a Vault that requires client certificates: a Secret of type kubernetes.io/tls in each app's namespace.
  clientCertificateSecret: ''
  # Secrets in each app's namespace for pulling the init container's image: [{name: registry}]. They are added to the
  # pod's pull secrets: docs/how-to/private-registry.md.
  imagePullSecrets: []
  # More variables of the init container, such as {SECRETS_REFRESH: 1m}: docs/reference/init-container.md.
  env: {}
  # CPU and memory of the init container.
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
  # Limits that the init container gets only if every container of the pod has one, as a quota on limits requires. In a
  # Guaranteed pod, its requests are the same as its limits. Set one to null to leave it to a LimitRange's default.
  matchingLimits:
    # Maximum CPU. With less, the init container takes noticeably longer to start.
    cpu: 250m
    # Maximum memory, if `resources` has none.
    memory: 128Mi
    # Maximum disk space, which only its log uses.
    ephemeral-storage: 64Mi
  # Security context of the init container, as Pod Security `restricted` requires. It runs as the pod's user, as 65532, or
  # as the app's user if a file's mode needs that. A runAsUser here overrides all three.
  securityContext:
    # It does not run as root, unless a pod with the injector's annotations asks for user 0, as by agent-run-as-user: "0".
    runAsNonRoot: true
    # No process can get more rights than its parent.
    allowPrivilegeEscalation: false
    # It writes only to its volume.
    readOnlyRootFilesystem: true
    # Linux capabilities.
    capabilities:
      # It needs none.
      drop: [ALL]
    # Restricts system calls. On OpenShift, RuntimeDefault is left to the SCC if the pod names no profile of its own.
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
# Keys that have their own value in this file (such as vault.addr and the ports) are refused here.
config: {}

# Rights of the controllers at the API server.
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

# Port through which the controllers notice that one of them is gone or cut off.
peerPort: 45680

# How the controllers elect their leader: docs/how-to/raft.md. lease: by a Lease at the API server. raft:
# among themselves, and the elected leader then also takes the Lease.
election: lease
# Settings for election: raft.
cluster:
  # Name of the Secret with the keys that the controllers share, in the namespace of the release. Each line is a key from
  # `openssl rand -base64 32`. The controllers read them again when the Secret changes. Required, unless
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
    # Or Vault's PKI mount that issues the certificate. Needs vaultRole.
    vaultMount: ''
    # PKI role in that mount.
    vaultRole: ''
  # Require client certificates from these CAs. Needs metrics.tls.
  clientCA:
    # Name of a ConfigMap in the namespace of the release.
    existingConfigMap: ''
    # Or name of a Secret in the namespace of the release.
    existingSecret: ''
    # Key in the ConfigMap or Secret.
    key: ca.crt
    # Or Vault's PKI mounts.
    vaultMounts: []
  # A ServiceMonitor, for the Prometheus Operator.
  serviceMonitor:
    # Create the ServiceMonitor.
    enabled: false
    # Namespace of the object. The default is the namespace of the release.
    namespace: ''
    # Labels that your Prometheus selects.
    labels: {}
    # Time between two scrapes.
    interval: 30s
    # Time limit of a scrape. The default is that of Prometheus.
    scrapeTimeout: ''
    # Settings for metrics.tls. The objects must be in the namespace of the ServiceMonitor.
    tls:
      # Name of a ConfigMap with the CA that verifies the controllers.
      caConfigMap: ''
      # Or name of a Secret with that CA.
      caSecret: ''
      # Key in the ConfigMap or Secret.
      caKey: ca.crt
      # Name of a Secret of type kubernetes.io/tls with Prometheus' client certificate. Needed with metrics.clientCA.
      clientSecret: ''
      # Name in the controllers' certificate. The default is the name of the Service.
      serverName: ''
    # Relabelings for the targets.
    relabelings: []
    # Relabelings for the metrics.
    metricRelabelings: []
  # The label that tells clusters apart in your metrics store, for the alerts and the dashboard. The default is `cluster`.
  clusterLabel: ''
  # A PrometheusRule with the alerts, for the Prometheus Operator.
  prometheusRule:
    # Create the PrometheusRule.
    enabled: false
    # Namespace of the object. The default is the namespace of the release.
    namespace: ''
    # Labels that your Prometheus selects.
    labels: {}
    # Names of alerts to leave out.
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
  # For the controllers, and for the pod of `helm test`.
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
    # Where the controllers can connect to, as in `egress` of a NetworkPolicy. The default is everywhere.
    # They can always connect to each other. docs/how-to/hardening.md#limit-the-controllers-outgoing-connections has an example.
    egress: []
  # For the namespaces of apps: only the controllers can connect to the port of the init containers. The namespaces must
  # exist. Without `ports`, the policy uses port ranges. Some network plugins ignore those, and then only the most common
  # ports stay open.
  #   apps:
  #     - namespace: shop
  #       ports: [8080]                               # TCP ports of the apps, which stay open for everyone
  #       podSelector: {matchLabels: {vault: 'yes'}}  # default: all pods
  #       port: 50000                                 # port of the init containers (LISTEN_PORT)
  #       allowOtherPorts: true                       # false: other policies of the namespace open the apps' ports
  apps: []

# How many controllers a drain can stop at once.
podDisruptionBudget:
  # Create the disruption budget.
  enabled: true
  # Controllers that can be unavailable, as a number or percentage.
  maxUnavailable: 1
  # Or controllers that must stay available. This replaces the default of maxUnavailable.
  minAvailable: ''

# How the pods are replaced. By default, a new controller is ready before an old one is stopped.
updateStrategy:
  # RollingUpdate or Recreate.
  type: RollingUpdate
  # Limits of a rolling update.
  rollingUpdate:
    # Additional pods during the update.
    maxSurge: 1
    # Pods that can be missing during the update.
    maxUnavailable: 0
# Annotations of the pods.
podAnnotations: {}
# Labels of the pods.
podLabels: {}
# Security context of the pods. The user of the image is 65532, and any other user works, too.
podSecurityContext:
  # The controllers never run as root.
  runAsNonRoot: true
  # Restricts system calls.
  seccompProfile:
    # The default profile of the container runtime.
    type: RuntimeDefault
# Security context of the containers: as Pod Security `restricted` requires, with a read-only file system.
securityContext:
  # No process can get more rights than its parent.
  allowPrivilegeEscalation: false
  # The controllers write only to volumes.
  readOnlyRootFilesystem: true
  # Linux capabilities.
  capabilities:
    # The controllers need none.
    drop: [ALL]
# CPU and memory of a controller. Set no CPU limit: a throttled controller renews its Lease too late and loses the
# leadership.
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
# Startup probe at /healthz. You can add other keys of a probe, and null removes it.
startupProbe:
  # Seconds between two probes.
  periodSeconds: 1
  # Failures until the container is restarted.
  failureThreshold: 60
# Liveness probe at /healthz. You can add other keys of a probe, and null removes it.
livenessProbe:
  # Seconds between two probes.
  periodSeconds: 10
  # Seconds until a probe fails.
  timeoutSeconds: 5
# Readiness probe at /readyz. You can add other keys of a probe, and null removes it.
readinessProbe:
  # Seconds between two probes.
  periodSeconds: 5
  # Seconds until a probe fails.
  timeoutSeconds: 5
# Seconds that a controller has to stop. Pushes in flight can take 5 s.
terminationGracePeriodSeconds: 15
# Name of a PriorityClass. On GKE, system-cluster-critical needs a quota: docs/how-to/special-clusters.md.
priorityClassName: ''
# Labels of the nodes that can run controllers. Your labels are added to the default.
nodeSelector:
  # The images are for Linux.
  kubernetes.io/os: linux
# Tolerations of the pods.
tolerations: []
# Affinity of the pods. Unless it has a podAntiAffinity, the chart adds one that prefers a separate node for each
# controller. `podAntiAffinity: {}` turns that off.
affinity: {}
# How the pods are spread. The defaults are only preferences, so that the controllers also run on a single node. A
# constraint without a labelSelector gets that of the controllers.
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
