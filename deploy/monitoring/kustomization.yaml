# A component for overlays of deploy/base, in clusters with the Prometheus Operator and a Grafana that reads dashboards
# from ConfigMaps. Prometheus must select the labels of these objects.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service-monitor.yaml
  - empty-rule.yaml
components:
  - ../helm/kubernetes-vault/files
transformers:
  - alerts-patch
