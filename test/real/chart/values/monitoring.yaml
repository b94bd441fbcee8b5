# Alerts and dashboard, beside their Prometheus and Grafana.
nameOverride: controller
vault:
  addr: https://vault.vault:8200
  auth:
    token:
      existingSecret: kubernetes-vault-token
watchNamespace: shop
metrics:
  clusterLabel: cluster
  prometheusRule:
    enabled: true
    namespace: monitoring
    labels:
      release: prometheus
    disabledAlerts: [KubernetesVaultPodsRefused, KubernetesVaultWatchBroken]
  dashboard:
    enabled: true
    namespace: grafana
    labels:
      grafana_dashboard: null
      sidecar: vault
    annotations:
      grafana_folder: Security
