# Other than by default: each value that no other file of these sets, or a test would say so.
nameOverride: vault-controller
commonLabels:
  team: security
replicas: 5
logLevel: debug
image:
  digest: sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
  pullPolicy: Always
initImage:
  tag: 1.2.3
global:
  imagePullSecrets: [shared]
imagePullSecrets:
  - name: registry
vault:
  addr: https://vault.vault:8200
  auth:
    token:
      existingSecret: kubernetes-vault-token
      key: vault-token
watchNamespace: shop
authorization:
  rules:
    - approles: ['*']
      namespaces: ['*']
      hostNetwork: true
config:
  vault:
    skipTokenRoleNameValidation: true
    namespace: team-a
    appRoleMount: apps/approle
    wrappingTTL: 90
    secretIdMetadata: [namespace, pod]
    bindToPodIP: 'off'
    tls:
      vaultCABackends: [root-ca]
      caSHA256: [3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f3f]
  kubernetes:
    podSelector: vault in (yes, always), !legacy
  prometheus:
    address: $POD_IP
  raftDir: /tmp
  cluster:
    insecure: true
serviceAccount:
  annotations:
    example/role: vault
peerPort: 45681
health:
  port: 8081
metrics:
  port: 9103
  tls:
    vaultMount: intermediate-ca
    vaultRole: kubernetes-vault
  clientCA:
    vaultMounts: [clients-ca]
  serviceMonitor:
    enabled: true
    interval: 1m
    tls:
      caConfigMap: kubernetes-vault-ca
      clientSecret: prometheus-client
      serverName: metrics
    metricRelabelings:
      - action: labeldrop
        regex: instance
networkPolicy:
  controllers:
    metricsFrom:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: observability
        podSelector:
          matchLabels:
            app: prometheus
    egress:
      - ports:
          - port: 443
podDisruptionBudget:
  maxUnavailable: ''
  minAvailable: 50%
updateStrategy:
  type: Recreate
podAnnotations:
  example/annotation: 'yes'
podLabels:
  example/label: 'yes'
podSecurityContext:
  runAsUser: 1000
securityContext:
  privileged: false
resources:
  limits:
    memory: 512Mi
startupProbe:
  failureThreshold: 30
livenessProbe:
  periodSeconds: 20
readinessProbe:
  failureThreshold: 2
terminationGracePeriodSeconds: 60
priorityClassName: system-cluster-critical
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - operator: Exists
affinity:
  nodeAffinity: {}
topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        team: security
extraEnv:
  - name: NODE_EXTRA_CA_CERTS
    value: /etc/extra/ca.crt
extraVolumes:
  - name: extra
    emptyDir: {}
extraVolumeMounts:
  - name: extra
    mountPath: /etc/extra
tokens:
  keepAlive: true
status:
  port: 0
upgradeCheck: { enabled: false }
