# The dashboard for deploy/monitoring. It is declared here because neither Helm nor kustomize reads files of other folders.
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
