# The files of deploy/monitoring. They are declared here because neither Helm nor kustomize reads files of other folders.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: kubernetes-vault-dashboard
    namespace: kubernetes-vault
    files:
      - dashboard.json
    options:
      disableNameSuffixHash: true
      labels:
        app: kubernetes-vault
        grafana_dashboard: '1'
  # Only the input of deploy/monitoring/alerts-patch: kustomize prints no local configuration.
  - name: kubernetes-vault-alerts-text
    files:
      - alerts=alerts.yaml
    options:
      annotations:
        config.kubernetes.io/local-config: 'true'
