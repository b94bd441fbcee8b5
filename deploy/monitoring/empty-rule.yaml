# alerts-patch/ fills in the alerts. To print the whole object: kubectl kustomize deploy/monitoring
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: kubernetes-vault
  namespace: kubernetes-vault
  labels:
    app: kubernetes-vault
spec: {}
